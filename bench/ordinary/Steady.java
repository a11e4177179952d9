// Sends keyed records at a fixed rate with four of Kafka's producers, and measures when its consumers have them.
// Each line of the input starts a run: ADDRESS TOPIC CODEC PARTITIONS RATE SECONDS MEMBERS FILE_WITH_VALUES.
// With 0 members, one consumer reads without a group. A run prints "steady", its result in JSON, and "closed".
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Steady {
  static final int producerCount = 4, waitSecondsMax = 60;
  static final double leadInSeconds = 0.4;

  final String address, topic, codec, group = UUID.randomUUID().toString();
  final int partitions, rate, members;
  final List<byte[]> values;
  final long[] latenciesNs;
  final AtomicInteger received = new AtomicInteger();
  final CountDownLatch missing;
  /** The number of partitions in which each consumer has its position. */
  final AtomicIntegerArray owned;
  volatile long startNs;

  Steady(String[] words) throws Exception {
    address = words[0];
    topic = words[1];
    codec = words[2];
    partitions = Integer.parseInt(words[3]);
    rate = Integer.parseInt(words[4]);
    latenciesNs = new long[(int) Math.ceil(rate * Double.parseDouble(words[5]))];
    members = Integer.parseInt(words[6]);
    values = Files.readAllLines(Path.of(words[7])).stream().map(String::getBytes).toList();
    missing = new CountDownLatch(latenciesNs.length);
    owned = new AtomicIntegerArray(Math.max(1, members));
  }

  void consume(int index) {
    Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", address));
    // The short intervals let the group settle soon, and put commits into every run.
    if (members > 0) config.putAll(Map.of("group.id", group, "heartbeat.interval.ms", 200, "auto.commit.interval.ms", 1000));
    try (var consumer = new KafkaConsumer<>(config, new LongDeserializer(), new ByteArrayDeserializer())) {
      if (members > 0) consumer.subscribe(List.of(topic));
      else consumer.assign(IntStream.range(0, partitions).mapToObj(each -> new TopicPartition(topic, each)).toList());
      while (missing.getCount() > 0) {
        if (startNs == 0) {
          consumer.assignment().forEach(consumer::position);
          owned.set(index, consumer.assignment().size());
        }
        for (var record : consumer.poll(Duration.ofMillis(50))) {
          if (record.key() < startNs) continue;
          latenciesNs[received.getAndIncrement()] = System.nanoTime() - record.key();
          missing.countDown();
        }
      }
    }
  }

  void awaitConsumers() throws Exception {
    for (long beganNs = System.nanoTime(); System.nanoTime() - beganNs < waitSecondsMax * 1e9; Thread.sleep(5)) {
      var counts = IntStream.range(0, owned.length()).map(owned::get).summaryStatistics();
      if (counts.getMin() > 0 && counts.getSum() == partitions) return;
    }
    throw new TimeoutException("the consumers do not get their partitions");
  }

  void run() throws Exception {
    var consumers = IntStream.range(0, owned.length()).mapToObj(index -> new Thread(() -> consume(index))).toList();
    consumers.forEach(Thread::start);
    Map<String, Object> config = Map.of("bootstrap.servers", address, "compression.type", codec);
    List<Producer<Long, byte[]>> producers = new ArrayList<>();
    while (producers.size() < producerCount) producers.add(new KafkaProducer<>(config, new LongSerializer(), new ByteArraySerializer()));
    for (var producer : producers) producer.partitionsFor(topic);
    awaitConsumers();
    startNs = System.nanoTime() + (long) (leadInSeconds * 1e9);
    for (int i = (int) (-leadInSeconds * rate); i < latenciesNs.length; i++) {
      // The key is the planned time, so a producer that blocks does not hide latency.
      long dueNs = startNs + i * 1_000_000_000L / rate;
      while (System.nanoTime() < dueNs) LockSupport.parkNanos(300_000);
      if (i == 0) System.out.println("steady");
      producers.get(Math.floorMod(i, producerCount)).send(new ProducerRecord<>(topic, dueNs, values.get(Math.floorMod(i, values.size()))));
    }
    if (!missing.await(waitSecondsMax, TimeUnit.SECONDS)) throw new TimeoutException(missing.getCount() + " records did not arrive");
    double seconds = (System.nanoTime() - startNs) / 1e9;
    Arrays.sort(latenciesNs);
    int count = latenciesNs.length;
    System.out.printf(Locale.ROOT, "{\"records\":%d,\"seconds\":%f,\"p50Ms\":%f,\"p99Ms\":%f}%n",
        count, seconds, latenciesNs[count / 2] / 1e6, latenciesNs[(int) (count * 0.99)] / 1e6);
    for (var producer : producers) producer.close();
    for (var consumer : consumers) consumer.join();
    System.out.println("closed");
  }

  public static void main(String[] arguments) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      System.exit(1);
    });
    for (var input = new Scanner(System.in); input.hasNextLine(); ) new Steady(input.nextLine().split(" ", 8)).run();
  }
}

// Sends records as fast as two of Kafka's producers can compress them, each in its own thread.
// Each line of the input starts a run: ADDRESS TOPIC CODEC PARTITIONS RECORDS_IN_A_BATCH SECONDS 0 FILE_WITH_VALUES.
// A run prints "ready", its result in JSON, and "closed".
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.atomic.*;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

public class Producers {
  static final int producerCount = 2;

  static Duration cpu() {
    return ProcessHandle.current().info().totalCpuDuration().orElseThrow();
  }

  static void run(String[] words) throws Exception {
    String topic = words[1];
    int partitions = Integer.parseInt(words[3]), batchRecords = Integer.parseInt(words[4]);
    List<byte[]> values = Files.readAllLines(Path.of(words[7])).stream().map(String::getBytes).toList();
    // A batch has room for the records that its partition gets in a row, and leaves before the next ones come.
    int batchBytes = batchRecords * (values.get(0).length + 32);
    Map<String, Object> config = Map.of("bootstrap.servers", words[0], "compression.type", words[2], "batch.size", batchBytes, "linger.ms", 20);
    var producers = IntStream.range(0, producerCount).mapToObj(index -> new KafkaProducer<>(config, new LongSerializer(), new ByteArraySerializer())).toList();
    for (var producer : producers) producer.partitionsFor(topic);
    var stored = new LongAdder();
    Callback done = (metadata, error) -> {
      if (error == null) stored.increment();
      else fail(Thread.currentThread(), error);
    };
    System.out.println("ready");
    Duration cpuBefore = cpu();
    long startNs = System.nanoTime(), endNs = startNs + (long) (Double.parseDouble(words[5]) * 1e9);
    var threads = producers.stream().map(producer -> new Thread(() -> {
      for (long sent = 0; System.nanoTime() < endNs; ) {
        int partition = (int) (sent / batchRecords % partitions);
        for (int i = 0; i < batchRecords; i++, sent++)
          producer.send(new ProducerRecord<>(topic, partition, sent, values.get((int) (sent % values.size()))), done);
      }
      producer.flush();
    })).toList();
    threads.forEach(Thread::start);
    for (var thread : threads) thread.join();
    double tookNs = System.nanoTime() - startNs;
    System.out.printf(Locale.ROOT, "{\"records\":%d,\"seconds\":%f,\"clientCores\":%f}%n",
        stored.sum(), tookNs / 1e9, cpu().minus(cpuBefore).toNanos() / tookNs);
    for (var producer : producers) producer.close();
    System.out.println("closed");
  }

  static void fail(Thread thread, Throwable error) {
    error.printStackTrace();
    System.exit(1);
  }

  public static void main(String[] arguments) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler(Producers::fail);
    for (var input = new Scanner(System.in); input.hasNextLine(); ) run(input.nextLine().split(" ", 8));
  }
}

// The topologies of application.ts with Kafka Streams. It has the same arguments and prints the same lines.
import java.time.Duration;
import java.util.Locale;
import java.util.Properties;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.kstream.WindowedSerdes;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.processor.api.FixedKeyProcessor;
import org.apache.kafka.streams.processor.api.FixedKeyProcessorContext;
import org.apache.kafka.streams.processor.api.FixedKeyRecord;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

public class Application {
  static long seen = 0;

  static class Lookup implements FixedKeyProcessor<String, String, String> {
    FixedKeyProcessorContext<String, String> context;
    KeyValueStore<String, String> store;

    public void init(FixedKeyProcessorContext<String, String> context) {
      this.context = context;
      store = context.getStateStore("rows");
    }

    public void process(FixedKeyRecord<String, String> record) {
      context.forward(record.withValue(store.get(record.key())));
    }
  }

  public static void main(String[] args) throws Exception {
    String work = args[0], bootstrap = args[1], id = args[2], guarantee = args[3], directory = args[5];
    long warming = Long.parseLong(args[6]), records = Long.parseLong(args[7]);
    String output = id + "-output";

    StreamsBuilder app = new StreamsBuilder();
    KStream<String, String> input = app.<String, String>stream(args[8]).peek((key, value) -> {
      if (++seen == warming) System.out.println("warm");
      if (seen == records) System.out.println("done");
    });
    switch (work) {
      case "stateless" -> input
          .filter((key, value) -> value.charAt(9) != '0')
          .mapValues(value -> value.toUpperCase(Locale.ROOT))
          .to(output);
      case "count" -> input
          .groupByKey()
          .windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMinutes(1)))
          .count(Materialized.as("counts"))
          .toStream()
          .to(output, Produced.with(WindowedSerdes.timeWindowedSerdeFrom(String.class, 60_000), Serdes.Long()));
      case "join" -> input
          .join(app.<String, String>table("rows"), (value, row) -> value.substring(0, 10) + row)
          .to(output);
      case "restore" -> {
        app.addStateStore(
            Stores.keyValueStoreBuilder(Stores.persistentKeyValueStore("rows"), Serdes.String(), Serdes.String()));
        input.processValues(Lookup::new, "rows").to(output);
      }
      default -> throw new IllegalArgumentException(work);
    }

    Properties settings = new Properties();
    settings.put("application.id", id);
    settings.put("bootstrap.servers", bootstrap);
    settings.put("state.dir", directory);
    settings.put("group.protocol", args[9]);
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    settings.put("processing.guarantee", guarantee.equals("exactly_once") ? "exactly_once_v2" : guarantee);
    // The size to which the batches of Ottla's producer grow.
    settings.put("producer.batch.size", 256 * 1024);

    KafkaStreams streams = new KafkaStreams(app.build(), settings);
    streams.setStateListener((state, previous) -> {
      if (state == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
    });
    streams.setGlobalStateRestoreListener(new StateRestoreListener() {
      public void onRestoreStart(TopicPartition partition, String store, long start, long end) {
        System.out.println("restoring");
      }

      public void onBatchRestored(TopicPartition partition, String store, long end, long count) {}

      public void onRestoreEnd(TopicPartition partition, String store, long count) {}
    });
    streams.start();
    System.in.read();
    streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
    System.exit(0);
  }
}

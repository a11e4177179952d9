// Copies a topic exactly once into one topic for each way to name transactions, until stdin ends.
//
// Arguments: the bootstrap address, the input topic, and the strategies, which are also the names of the output topics.
// The line "record" on stdin makes the job fail inside a transaction, and "checkpoint" after the next checkpoint.
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.MapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.CheckpointListener;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.*;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

public class FlinkCopy {
  static final Set<String> requestedFailures = ConcurrentHashMap.newKeySet();
  /** More than arrive at once, so that the broker has records to abort. */
  static final int RECORDS_BEFORE_FAILURE = 30;

  static void failIfRequested(String place) {
    if (!requestedFailures.remove(place)) return;
    System.out.println("failing");
    throw new RuntimeException("requested failure: " + place);
  }

  static class Failing implements MapFunction<String, String>, CheckpointListener {
    int sinceRequest = 0;

    public String map(String value) {
      if (requestedFailures.contains("record") && ++sinceRequest > RECORDS_BEFORE_FAILURE) failIfRequested("record");
      return value;
    }

    public void notifyCheckpointComplete(long id) {
      failIfRequested("checkpoint");
    }
  }

  public static void main(String[] args) throws Exception {
    var settings = new HashMap<>(Map.of(
        "restart-strategy.type", "fixed-delay",
        "restart-strategy.fixed-delay.attempts", "12",
        "pekko.ask.timeout", "180 s",
        "heartbeat.timeout", "180 s",
        "rest.bind-port", "0"));
    for (var name : List.of("rest.address", "rest.bind-address", "jobmanager.rpc.address", "jobmanager.bind-host",
        "taskmanager.host", "taskmanager.bind-host"))
      settings.put(name, "127.0.0.1");
    var env = StreamExecutionEnvironment.createLocalEnvironment(2, Configuration.fromMap(settings));
    env.enableCheckpointing(2000);
    var source = KafkaSource.<String>builder().setBootstrapServers(args[0]).setTopics(args[1]).setGroupId("flink")
        .setValueOnlyDeserializer(new SimpleStringSchema()).build();
    var stream = env.fromSource(source, WatermarkStrategy.noWatermarks(), "input").map(new Failing());
    for (var strategy : Arrays.copyOfRange(args, 2, args.length))
      stream.sinkTo(KafkaSink.<String>builder().setBootstrapServers(args[0])
          .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
          .setTransactionalIdPrefix(strategy)
          .setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(strategy))
          // Flink's default is above the broker's transaction.max.timeout.ms.
          .setProperty("transaction.timeout.ms", "600000")
          .setRecordSerializer(KafkaRecordSerializationSchema.builder().setTopic(strategy)
              .setValueSerializationSchema(new SimpleStringSchema()).build())
          .build());
    env.executeAsync();
    for (var input = new Scanner(System.in); input.hasNextLine(); ) requestedFailures.add(input.nextLine());
    System.exit(0);
  }
}

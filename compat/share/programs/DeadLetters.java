import static java.nio.charset.StandardCharsets.UTF_8;
import static org.apache.kafka.clients.consumer.AcknowledgeType.*;
import static org.apache.kafka.common.config.ConfigResource.Type.*;

import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.Function;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.*;

/**
 * Lets jobs fail in share groups with the settings of KIP-1191, and prints what a program can see.
 *
 * Arguments: the address for a super user, and the one for "worker", who may only read its groups and their jobs.
 */
public class DeadLetters {
  static final String TOPIC_NAME = "errors.deadletterqueue.topic.name";
  static final String COPY = "errors.deadletterqueue.copy.record.enable";
  static final String ENABLE = "errors.deadletterqueue.group.enable";
  static final String PREFIX = "errors.deadletterqueue.topic.name.prefix";
  static final String CREATE = "errors.deadletterqueue.auto.create.topics.enable";
  static final Map<String, String> ENABLED = Map.of(ENABLE, "true");
  /** For what must not happen. */
  static final long QUIET_MS = 1500;
  static final long START_MS = System.currentTimeMillis();

  static String address, workerAddress;
  static Admin admin;
  static KafkaProducer<String, String> producer;

  interface Step { void run() throws Exception; }

  public static void main(String[] args) throws Exception {
    address = args[0];
    workerAddress = args[1];
    admin = Admin.create(Map.of("bootstrap.servers", address));
    producer = new KafkaProducer<>(Map.of("bootstrap.servers", address), new StringSerializer(), new StringSerializer());
    for (ResourceType type : List.of(ResourceType.TOPIC, ResourceType.GROUP))
      admin.createAcls(List.of(new AclBinding(new ResourcePattern(type, "job", PatternType.PREFIXED),
          new AccessControlEntry("User:worker", "*", AclOperation.READ, AclPermissionType.ALLOW)))).all().get();
    together(DeadLetters::settings, () -> outcomes("job-headers", false), () -> outcomes("job-copies", true),
        DeadLetters::expiry, DeadLetters::leaving, DeadLetters::partitions, DeadLetters::large,
        () -> unusable("job-missing", "dlq.missing", null), () -> unusable("job-closed", "dlq.closed", Map.of()),
        () -> unusable("job-prefix", "other", ENABLED));
    alter(TOPIC, "dlq.closed", ENABLE, "true");
    alter(BROKER, "", PREFIX, "");
    alter(BROKER, "", CREATE, "true");
    Thread.sleep(QUIET_MS);
    together(DeadLetters::created, () -> repaired("job-missing", "dlq.missing"),
        () -> repaired("job-closed", "dlq.closed"), () -> repaired("job-prefix", "other"));
    System.exit(0);
  }

  static void together(Step... steps) throws Exception {
    List<Future<?>> running = new ArrayList<>();
    ExecutorService threads = Executors.newCachedThreadPool();
    for (Step step : steps) running.add(threads.submit(() -> { step.run(); return null; }));
    try {
      for (Future<?> each : running) each.get(100, TimeUnit.SECONDS);
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  static void settings() throws Exception {
    create("plain", 1, Map.of());
    for (String value : List.of("__consumer_offsets", " __x", "no topic!", "", "dlq.x"))
      print("settings", "name '" + value + "': " + alter(GROUP, "idle", TOPIC_NAME, value));
    print("settings", alter(GROUP, "idle", COPY, "yes"));
    print("settings", alter(GROUP, "idle", ENABLE, "true"));
    print("settings", alter(TOPIC, "plain", ENABLE, "yes"));
    print("settings", alter(TOPIC, "plain", TOPIC_NAME, "dlq.x"));
    print("settings", alter(BROKER, "", CREATE, "yes"));
    print("settings", alter(BROKER, "1", PREFIX, "dlq.") + ", " + alter(BROKER, "1", PREFIX, null));
    Thread.sleep(QUIET_MS);
    describe("settings", GROUP, "idle", "errors.");
    describe("settings", GROUP, "unknown", "errors.");
    describe("settings", TOPIC, "plain", "errors.");
    describe("settings", BROKER, "1", "errors.");
  }

  static void outcomes(String group, boolean copies) throws Exception {
    prepare(group, 1, "dlq." + group, ENABLED, copies);
    send(group, 0, "good", "bad", "again", "bad", null);
    work(group, 7, record -> record.value() == null || record.value().equals("bad") ? REJECT
        : record.value().equals("good") ? ACCEPT : RELEASE);
    letters(group, "dlq." + group, 4);
  }

  static void expiry() throws Exception {
    prepare("job-expiry", 1, "dlq.expiry", ENABLED, true);
    alter(GROUP, "job-expiry", "share.record.lock.duration.ms", "2000");
    send("job-expiry", 0, "slow");
    try (KafkaShareConsumer<String, String> consumer = consumer("job-expiry")) {
      deliver("job-expiry", consumer, 2, record -> RELEASE);
      deliver("job-expiry", consumer, 1, record -> null);
      letters("job-expiry", "dlq.expiry", 1);
    }
  }

  static void leaving() throws Exception {
    prepare("job-leaving", 1, "dlq.leaving", ENABLED, true);
    send("job-leaving", 0, "held");
    try (KafkaShareConsumer<String, String> other = consumer("job-leaving");
        KafkaShareConsumer<String, String> consumer = consumer("job-leaving")) {
      deliver("job-leaving", other, 2, record -> RELEASE);
      deliver("job-leaving", consumer, 1, record -> null);
      consumer.close();
      letters("job-leaving", "dlq.leaving", 1);
    }
  }

  static void partitions() throws Exception {
    create("dlq.partitions", 2, ENABLED);
    prepare("job-partitions", 5, "dlq.partitions", null, true);
    for (int partition = 0; partition < 5; partition++) send("job-partitions", partition, "p" + partition);
    work("job-partitions", 5, record -> REJECT);
    letters("job-partitions", "dlq.partitions", 5);
  }

  static void large() throws Exception {
    prepare("job-large", 1, "dlq.large", Map.of(ENABLE, "true", "max.message.bytes", "1000"), true);
    send("job-large", 0, "x".repeat(600), "y".repeat(3000), "z".repeat(600));
    work("job-large", 3, record -> REJECT);
    letters("job-large", "dlq.large", 3);
  }

  static void unusable(String group, String topic, Map<String, String> configs) throws Exception {
    prepare(group, 1, topic, configs, true);
    send(group, 0, "early");
    work(group, 1, record -> REJECT);
    send(group, 0, "good");
    work(group, 1, record -> ACCEPT);
    letters(group, topic, 0);
  }

  static void repaired(String group, String topic) throws Exception {
    send(group, 0, "late");
    work(group, 1, record -> REJECT);
    while (read(topic).stream().noneMatch(record -> "late".equals(record.value()))) Thread.sleep(200);
    letters(group + " repaired", topic, 1);
  }

  static void created() throws Exception {
    prepare("job-created", 1, "created", null, false);
    send("job-created", 0, "bad");
    work("job-created", 1, record -> REJECT);
    letters("job-created", "created", 1);
    describe("job-created", TOPIC, "created", null);
    TopicDescription topic = admin.describeTopics(List.of("created")).allTopicNames().get().get("created");
    print("job-created", topic.partitions().size() + " partitions");
  }

  /** The topic of the jobs has the name of the group. `configs` null: the dead-letter topic is not created. */
  static void prepare(String group, int partitions, String topic, Map<String, String> configs, boolean copies)
      throws Exception {
    alter(GROUP, group, "share.auto.offset.reset", "earliest");
    alter(GROUP, group, "share.delivery.count.limit", "3");
    print(group, alter(GROUP, group, TOPIC_NAME, topic));
    if (copies) alter(GROUP, group, COPY, "true");
    if (configs != null) create(topic, 1, configs);
    create(group, partitions, Map.of());
  }

  static void create(String topic, int partitions, Map<String, String> configs) throws Exception {
    admin.createTopics(List.of(new NewTopic(topic, partitions, (short) 1).configs(configs))).all().get();
  }

  static String alter(ConfigResource.Type type, String name, String key, String value) throws Exception {
    AlterConfigOp change = new AlterConfigOp(new ConfigEntry(key, value),
        value == null ? AlterConfigOp.OpType.DELETE : AlterConfigOp.OpType.SET);
    try {
      admin.incrementalAlterConfigs(Map.of(new ConfigResource(type, name), List.of(change))).all().get();
      return "accepted";
    } catch (ExecutionException error) {
      return error.getCause().toString();
    }
  }

  /** `start` null: the settings that the resource has itself. */
  static void describe(String label, ConfigResource.Type type, String name, String start) throws Exception {
    ConfigResource resource = new ConfigResource(type, name);
    for (ConfigEntry entry : admin.describeConfigs(List.of(resource)).all().get().get(resource).entries())
      if (start == null ? entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG : entry.name().startsWith(start))
        print(label, name + " " + entry.name() + "=" + entry.value() + " " + entry.source() + " " + entry.type()
            + " " + entry.isReadOnly());
  }

  static void send(String topic, int partition, String... values) throws Exception {
    for (String value : values) {
      ProducerRecord<String, String> record = new ProducerRecord<>(topic, partition, 1000L, "key", value);
      record.headers().add("trace", "1".getBytes(UTF_8));
      producer.send(record).get();
    }
  }

  static KafkaShareConsumer<String, String> consumer(String group) {
    String login = "org.apache.kafka.common.security.plain.PlainLoginModule required username=worker password=worker;";
    KafkaShareConsumer<String, String> consumer = new KafkaShareConsumer<>(Map.of("bootstrap.servers", workerAddress,
        "group.id", group, "share.acknowledgement.mode", "explicit", "security.protocol", "SASL_PLAINTEXT",
        "sasl.mechanism", "PLAIN", "sasl.jaas.config", login), new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(group));
    return consumer;
  }

  static void work(String group, int count, Function<ConsumerRecord<String, String>, AcknowledgeType> decide) {
    try (KafkaShareConsumer<String, String> consumer = consumer(group)) {
      deliver(group, consumer, count, decide);
    }
  }

  /** `decide` returns null to keep the lock. */
  static void deliver(String group, KafkaShareConsumer<String, String> consumer, int count,
      Function<ConsumerRecord<String, String>, AcknowledgeType> decide) {
    while (count > 0) {
      for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(200))) {
        count--;
        AcknowledgeType type = decide.apply(record);
        print(group, type + " " + record.partition() + "@" + record.offset() + " " + record.deliveryCount().get());
        if (type == null) return;
        consumer.acknowledge(record, type);
      }
      consumer.commitSync().values().forEach(error -> error.ifPresent(each -> print(group, each.toString())));
    }
  }

  static List<ConsumerRecord<String, String>> read(String topic) throws Exception {
    List<ConsumerRecord<String, String>> found = new ArrayList<>();
    if (!admin.listTopics().names().get().contains(topic)) return found;
    try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(Map.of("bootstrap.servers", address,
        "auto.offset.reset", "earliest", "fetch.max.wait.ms", "50"), new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(consumer.partitionsFor(topic).stream().map(each -> new TopicPartition(topic, each.partition())).toList());
      long count = consumer.endOffsets(consumer.assignment()).values().stream().mapToLong(end -> end).sum();
      while (found.size() < count) consumer.poll(Duration.ofMillis(100)).forEach(found::add);
    }
    return found;
  }

  static void letters(String label, String topic, int count) throws Exception {
    while (read(topic).size() < count) Thread.sleep(300);
    Thread.sleep(QUIET_MS);
    List<ConsumerRecord<String, String>> found = read(topic);
    if (found.isEmpty()) print(label, "no letters");
    for (ConsumerRecord<String, String> record : found) {
      String value = record.value() != null && record.value().length() > 20 ? record.value().length() + " bytes" : record.value();
      boolean isRecent = record.timestamp() >= START_MS && record.timestamp() <= System.currentTimeMillis();
      StringBuilder text = new StringBuilder("letter in " + record.partition() + ": " + record.key() + " " + value + " "
          + record.timestampType() + " " + (isRecent ? "now" : record.timestamp()));
      for (Header header : record.headers()) text.append(" " + header.key() + "=" + new String(header.value(), UTF_8));
      print(label, text.toString());
    }
  }

  static void print(String label, String text) {
    System.out.println(label + ": " + text);
  }
}

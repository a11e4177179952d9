import java.io.*;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.util.*;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.avro.AvroSchema;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.*;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.entities.*;
import org.apache.flink.avro.shaded.org.apache.avro.generic.*;
import org.apache.flink.avro.shaded.org.apache.avro.io.*;
import org.apache.flink.formats.avro.registry.confluent.ConfluentSchemaRegistryCoder;

/** Writes and reads Avro records with Apache Flink's coder and the copy of Confluent's client in Flink's jar. */
public class Flink {
  static SchemaRegistryClient client;

  public static void main(String[] args) throws IOException {
    client = new CachedSchemaRegistryClient(args[0], 100);
    var output = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    for (var line : new String(System.in.readAllBytes(), StandardCharsets.UTF_8).split("\n")) {
      var words = line.split("\t");
      var subject = words[2] + "-value";
      try {
        output.println("ok\t" + (words[0].equals("write") ? write(subject, words[3], words[4]) : read(words[4])));
      } catch (Exception error) {
        output.println("error\t" + error.toString().replace('\n', ' '));
      }
    }
  }

  static String write(String subject, String folder, String json) throws Exception {
    var customer = Files.readString(Path.of(folder, "customer.avsc"));
    client.register("customer.avsc", new AvroSchema(customer));
    var references = List.of(new SchemaReference("shop.Customer", "customer.avsc", 1));
    var text = Files.readString(Path.of(folder, "order.avsc"));
    var order = new AvroSchema(text, references, Map.of("shop.Customer", customer), null);
    client.register(subject, order);
    var schema = order.rawSchema();
    var record = new ByteArrayOutputStream();
    // The coder registers the schema again, with the customer inside it. The registry must see that it is the same.
    new ConfluentSchemaRegistryCoder(subject, client).writeSchema(schema, record);
    var value = new GenericDatumReader<>(schema).read(null, DecoderFactory.get().jsonDecoder(schema, json));
    new GenericDatumWriter<>(schema).write(value, EncoderFactory.get().directBinaryEncoder(record, null));
    return HexFormat.of().formatHex(record.toByteArray());
  }

  static String read(String hex) throws IOException {
    var record = new ByteArrayInputStream(HexFormat.of().parseHex(hex));
    var schema = new ConfluentSchemaRegistryCoder(client).readSchema(record);
    return new GenericDatumReader<>(schema).read(null, DecoderFactory.get().binaryDecoder(record, null)).toString();
  }
}

import java.util.*;
import org.openapitools.client.*;
import org.openapitools.client.api.*;
import org.openapitools.client.model.*;

/** Uses the generated Java client. ../openapi-clients.ts has the expected output. */
public class Main {
  public static void main(String[] args) throws Exception {
    var client = new ApiClient().setBasePath(args[0]);
    // Otherwise the client leaves out the null of a tombstone.
    JSON.setGson(JSON.getGson().newBuilder().serializeNulls().create());
    var produce = new ProduceApi(client);
    var consume = new ConsumeApi(client);
    String topic = args[1], group = topic;

    var message = new Message().key("a").value("b25l").headers(Map.of("trace_id", "abc")).timestamp(1700000000000L);
    System.out.println("published " + produce.publish(topic, message, null, null).getTimestamp());
    var batch = new PublishBatchBody();
    batch.messages(List.of(new BatchMessage().value("dHdv"), new BatchMessage().key("a").value(null)));
    System.out.println("batch " + produce.publishBatch(topic, batch, null, null).getOffsets().get(1));
    batch.messages(List.of(new BatchMessage().valueJson(Map.of("n", 1)), new BatchMessage().valueText("x".repeat(1500000))));
    try {
      produce.publishBatch(topic, batch, null, null);
    } catch (ApiException error) {
      for (MessageResult result : BatchProblem.fromJson(error.getResponseBody()).getResults())
        if (result.getError() != null)
          System.out.println("failed " + result.getIndex() + " " + result.getError().getKafkaError().getName());
    }

    consume.subscribe(group, new SubscribeBody().topics(List.of(topic)));
    pollToEnd(consume, group);
    var offsets = new CommitOffsetsBody().offsets(Map.of(topic, Map.of("0", 4L)));
    System.out.println("committed " + consume.commitOffsets(group, null, null, offsets).getOffsets().get(topic).get("0"));
    consume.seek(group, new SeekBody().topic(topic).partition(0).offset(new SeekBodyOffset(3L)), null, null);
    pollToEnd(consume, group);
  }

  static void pollToEnd(ConsumeApi consume, String group) throws Exception {
    for (long last = -1; last < 3; )
      for (StoredMessage each : consume.poll(group, 500, null, null, null, null, null, null).getMessages()) {
        String header = each.getHeaders().isEmpty() ? "-" : each.getHeaders().get(0).getValue();
        last = each.getOffset();
        System.out.printf("polled %d %s %s %s%n", last, Objects.toString(each.getKey(), "-"), Objects.toString(each.getValue(), "-"), header);
      }
  }
}

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.connect.mirror.RemoteClusterUtils;

/** Prints what MirrorMaker 2's client reads in a cluster. Arguments: address, alias of the source, group. */
public class ReadCheckpoints {
  public static void main(String[] args) throws Exception {
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", args[0]));
    RemoteClusterUtils.translateOffsets(settings, args[1], args[2], Duration.ofSeconds(10))
        .forEach((partition, offset) -> System.out.println("offset " + partition + " " + offset.offset()));
    System.out.println("heartbeats " + RemoteClusterUtils.heartbeatTopics(settings).contains("heartbeats"));
  }
}

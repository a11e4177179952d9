import java.time.Duration;
import org.apache.kafka.streams.tests.SmokeTestDriver;

/** Writes the input of the smoke test of Kafka Streams and verifies its results, in less time than its own driver. */
public class SmokeDriver {
  public static void main(String[] args) {
    int recordsPerKey = 500;
    var input = SmokeTestDriver.generate(args[0], 10, recordsPerKey, Duration.ofSeconds(10));
    System.exit(SmokeTestDriver.verify(args[0], input, recordsPerKey, true).passed() ? 0 : 1);
  }
}

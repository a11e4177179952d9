import java.time.Duration;
import org.apache.kafka.streams.tests.SmokeTestDriver;

/** Writes the input of the smoke test of Kafka Streams and verifies its results, in less time than its own driver. */
public class SmokeDriver {
  static final int ATTEMPTS_MAX = 10;

  public static void main(String[] args) throws InterruptedException {
    int recordsPerKey = 500;
    var input = SmokeTestDriver.generate(args[0], 10, recordsPerKey, Duration.ofSeconds(10));
    for (int attempt = 1; ; attempt++) {
      var outcome = SmokeTestDriver.verify(args[0], input, recordsPerKey, true);
      // The driver reads a high watermark first and the last stable offset later. If the application commits between
      // the two, the driver stops before it reads any result. This also happens with Apache Kafka.
      boolean wasTooEarly = outcome.result().contains("is larger than topic endOffset");
      if (!wasTooEarly || attempt == ATTEMPTS_MAX) System.exit(outcome.passed() ? 0 : 1);
      Thread.sleep(1000);
    }
  }
}

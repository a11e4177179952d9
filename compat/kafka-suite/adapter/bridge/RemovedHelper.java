package bridge;

import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.LifecycleMethodExecutionExceptionHandler;

/**
 * Lets a test of the earlier version pass although the helper that it calls after each case is gone. The helper only
 * cleared the metrics of Kafka's server.
 */
public final class RemovedHelper implements LifecycleMethodExecutionExceptionHandler {
    @Override
    public void handleAfterEachMethodExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        if (!(failure instanceof NoSuchMethodError && failure.getMessage().contains("clearYammerMetrics"))) throw failure;
    }
}

package bridge;

/** Says that a test needs an object or a plugin inside Kafka's server. It is an Error, so that no test waits it out. */
public class NeedsInternals extends LinkageError {
    public NeedsInternals(String what) {
        super(what);
        Run.notice(this);
    }
}

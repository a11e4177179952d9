package org.apache.kafka.common.utils;

/** Gives the tests of the earlier version a class that has moved to another package since. */
public class LogContext extends org.apache.kafka.common.utils.internals.LogContext {
    public LogContext(String prefix) {
        super(prefix);
    }
}

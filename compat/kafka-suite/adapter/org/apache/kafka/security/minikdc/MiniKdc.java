package org.apache.kafka.security.minikdc;

import java.io.File;
import java.util.Properties;
import bridge.NeedsInternals;

/** Takes the place of the Kerberos server of Kafka's tests. All tests of logins load it, and it needs many libraries. */
public class MiniKdc {
    public MiniKdc(Properties config, File folder) {
        throw new NeedsInternals("Kerberos");
    }

    public static Properties createConfig() {
        return new Properties();
    }
}

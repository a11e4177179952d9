package bridge;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.stream.Collectors;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.login.Configuration;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.Endpoint;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.security.auth.KafkaPrincipalBuilder;
import org.apache.kafka.common.security.auth.PlaintextAuthenticationContext;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.utils.Utils;
import scala.jdk.javaapi.CollectionConverters;

/** Builds a node's `server.properties` from the settings of a test, and from what a test gives Kafka in its own process. */
final class Settings {
    private static final String ANONYMOUS = "User:ANONYMOUS";
    private static final Map<String, String> LOGIN_MODULES = Map.of("PLAIN", "PlainLoginModule",
        "SCRAM-SHA-256", "ScramLoginModule", "SCRAM-SHA-512", "ScramLoginModule", "OAUTHBEARER", "OAuthBearerLoginModule");

    final Properties all = new Properties();
    private final KafkaConfig config;
    private final Map<String, Integer> ports;
    /** The ports that the process listens on. They differ from `ports` behind a proxy. */
    private final Map<String, Integer> ownPorts;
    private final Map<String, String> proxyUsers = new HashMap<>();

    Settings(KafkaConfig config, Set<String> roles, List<Endpoint> listeners, Map<String, Integer> ports,
             Map<Integer, InetSocketAddress> voters) throws IOException {
        this.config = config;
        this.ports = ports;
        ownPorts = new HashMap<>(ports);
        config.originals().forEach((name, value) -> { if (value != null) all.put(name, text(value)); });
        refusePlugins();
        KafkaDefaults.ofRunningTest().forEach(all::putIfAbsent);
        // Two tests of transactions misspell this name. Kafka ignores it, and Ottla would not start.
        all.remove("log.unclean.leader.election.enable");
        all.put("process.roles", String.join(",", roles));
        all.put("ottla.http.listeners", "");
        if (!all.containsKey("log.dir")) all.putIfAbsent("log.dirs", config.metadataLogDir());
        // Without this, Ottla applies ACLs to clients that have logged in.
        all.putIfAbsent("authorizer.class.name", "");
        if (!voters.isEmpty())
            all.put("controller.quorum.voters", voters.entrySet().stream()
                .map(voter -> voter.getKey() + "@localhost:" + voter.getValue().getPort()).collect(Collectors.joining(",")));
        copyLogins();
        if (all.containsKey("principal.builder.class")) replacePrincipalBuilder(listeners);
        all.put("listeners", addresses(listeners, ownPorts));
        all.remove("advertised.listeners");
        if (roles.contains("broker"))
            all.put("advertised.listeners", addresses(CollectionConverters.asJava(config.effectiveAdvertisedBrokerListeners()), ports));
    }

    private static String text(Object value) {
        if (value instanceof Password password) return password.value();
        if (value instanceof Class<?> type) return type.getName();
        if (value instanceof List<?> list) return list.stream().map(Settings::text).collect(Collectors.joining(","));
        return value.toString();
    }

    private static String addresses(List<Endpoint> listeners, Map<String, Integer> ports) {
        return listeners.stream().map(one -> one.listener() + "://" + (isOfThisMachine(one)
            ? "localhost:" + ports.getOrDefault(one.listener(), one.port()) : one.host() + ":" + one.port()))
            .collect(Collectors.joining(","));
    }

    private static boolean isOfThisMachine(Endpoint address) {
        return Utils.isBlank(address.host()) || List.of("localhost", "127.0.0.1").contains(address.host());
    }

    /** Refuses settings that name a class of the tests: Kafka would run it inside the server. */
    private void refusePlugins() {
        for (var name : all.stringPropertyNames()) {
            if (name.equals("principal.builder.class")) continue;
            for (var value : all.getProperty(name).split(",")) {
                var found = Settings.class.getResource("/" + value.trim().replace('.', '/') + ".class");
                if (found != null && found.toString().matches(".*-test(-fixtures)?[.]jar.*")) throw new NeedsInternals("a plugin for " + name);
            }
        }
    }

    /** Moves the logins of the JAAS file, which Kafka reads through the JVM, into the settings of the listeners. */
    private void copyLogins() {
        config.effectiveListenerSecurityProtocolMap().forEach((listener, protocol) -> {
            if (!protocol.name.startsWith("SASL") || System.getProperty("java.security.auth.login.config") == null) return;
            var name = listener.value().toLowerCase(Locale.ROOT);
            var entries = Configuration.getConfiguration().getAppConfigurationEntry(name + ".KafkaServer");
            if (entries == null) entries = Configuration.getConfiguration().getAppConfigurationEntry("KafkaServer");
            for (var entry : entries == null ? new AppConfigurationEntry[0] : entries)
                LOGIN_MODULES.forEach((mechanism, module) -> {
                    if (entry.getLoginModuleName().endsWith(module))
                        all.putIfAbsent(listener.saslMechanismConfigPrefix(mechanism) + "sasl.jaas.config", jaasText(entry));
                });
        });
    }

    private static String jaasText(AppConfigurationEntry entry) {
        return entry.getOptions().entrySet().stream().map(option -> option.getKey() + "=\"" + option.getValue() + "\"")
            .collect(Collectors.joining(" ", entry.getLoginModuleName() + " required ", ";"));
    }

    /**
     * Tests of ACLs give each open listener a principal with a Java class. Here nodes stay anonymous super users, and a
     * proxy logs in for the clients of the other listeners.
     */
    private void replacePrincipalBuilder(List<Endpoint> listeners) throws IOException {
        var builder = config.getClass("principal.builder.class");
        all.remove("principal.builder.class");
        if (builder.getSimpleName().equals("DefaultKafkaPrincipalBuilder")) return;
        var superUsers = List.of(all.getProperty("super.users", "").split(";"));
        var protocols = new HashMap<String, String>();
        config.effectiveListenerSecurityProtocolMap().forEach((name, protocol) -> protocols.put(name.value(), protocol.name));
        for (var listener : listeners) {
            var name = listener.listener();
            if (listener.securityProtocol() != SecurityProtocol.PLAINTEXT) throw new NeedsInternals("a plugin for principals");
            var principal = ((KafkaPrincipalBuilder) Utils.newInstance(builder))
                .build(new PlaintextAuthenticationContext(InetAddress.getLoopbackAddress(), name));
            if (superUsers.contains(principal.toString())) continue;
            boolean isOfNodes = config.controllerListenerNames().contains(name) || config.interBrokerListenerName().value().equals(name);
            if (isOfNodes || !principal.getPrincipalType().equals("User")) throw new NeedsInternals("a plugin for principals");
            var prefix = "listener.name." + name.toLowerCase(Locale.ROOT);
            protocols.put(name, "SASL_PLAINTEXT");
            all.put(prefix + ".sasl.enabled.mechanisms", "PLAIN");
            all.put(prefix + ".plain.sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required user_"
                + principal.getName() + "=\"" + LoginProxy.PASSWORD + "\";");
            proxyUsers.put(name, principal.getName());
            try (var free = new ServerSocket(0)) {
                ownPorts.put(name, free.getLocalPort());
            }
        }
        all.put("listener.security.protocol.map",
            protocols.entrySet().stream().map(one -> one.getKey() + ":" + one.getValue()).collect(Collectors.joining(",")));
        all.put("super.users", String.join(";", superUsers) + ";" + ANONYMOUS);
    }

    boolean trustsAnonymous() {
        return all.getProperty("super.users", "").contains(ANONYMOUS);
    }

    List<LoginProxy> startProxies() throws IOException {
        var proxies = new ArrayList<LoginProxy>();
        for (var user : proxyUsers.entrySet())
            proxies.add(new LoginProxy(ports.get(user.getKey()), ownPorts.get(user.getKey()), user.getValue()));
        return proxies;
    }
}

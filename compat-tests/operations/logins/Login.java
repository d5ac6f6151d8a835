import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import javax.security.auth.callback.Callback;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerToken;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerTokenCallback;
import org.apache.kafka.common.serialization.StringSerializer;

/** Login SETTINGS: one record to the topic. */
public final class Login {
    private static String token;
    private final String settings;

    private Login(String settings) {
        this.settings = settings;
    }

    public static void main(String[] arguments) throws Exception {
        new Login(Files.readString(Path.of(arguments[0]))).send();
    }

    /** Of a flat object of strings; null where it has null. */
    private String get(String name) {
        var found = Pattern.compile('"' + name + "\": \"([^\"]*)\"").matcher(settings);
        return found.find() ? Pattern.compile("\\\\u(....)").matcher(found.group(1))
            .replaceAll(code -> String.valueOf((char) Integer.parseInt(code.group(1), 16))) : null;
    }

    /** Gives the login the token that is there already; Kafka's own handlers need a library for JSON. */
    public static final class TokenHandler implements AuthenticateCallbackHandler {
        @Override
        public void configure(Map<String, ?> configs, String mechanism, List<AppConfigurationEntry> entries) {
        }

        @Override
        public void close() {
        }

        @Override
        public void handle(Callback[] callbacks) {
            for (var callback : callbacks) {
                if (callback instanceof OAuthBearerTokenCallback wanted) {
                    wanted.token(new Token(token));
                }
            }
        }
    }

    private record Token(String value) implements OAuthBearerToken {
        @Override
        public Set<String> scope() {
            return Set.of();
        }

        @Override
        public long lifetimeMs() {
            return System.currentTimeMillis() + 3_600_000;
        }

        @Override
        public String principalName() {
            return "alice";
        }

        @Override
        public Long startTimeMs() {
            return null;
        }
    }

    private static void setPassword(Map<String, Object> config, String mechanism, String user, String password, String more) {
        String module = mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
        config.put("sasl.mechanism", mechanism);
        config.put("sasl.jaas.config", "org.apache.kafka.common.security." + module
            + " required username=\"" + user + "\" password=\"" + password + "\"" + more + ";");
    }

    private void send() throws Exception {
        var config = new HashMap<String, Object>(Map.of("bootstrap.servers", get("bootstrap"), "security.protocol", get("protocol"),
            "max.block.ms", "20000", "ssl.truststore.type", "PEM", "ssl.truststore.location", get("ca")));
        String mechanism = get("mechanism");
        if (mechanism == null) {
            config.putAll(Map.of("ssl.keystore.type", "PEM", "ssl.keystore.location", get("both")));
        } else if (mechanism.equals("OAUTHBEARER")) {
            token = get("token");
            config.putAll(Map.of("sasl.mechanism", mechanism, "sasl.login.callback.handler.class", TokenHandler.class,
                "sasl.jaas.config", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;"));
        } else if (mechanism.equals("DELEGATION_TOKEN")) {
            setPassword(config, "SCRAM-SHA-512", get("user"), get("password"), "");
            try (var admin = Admin.create(config)) {
                var token = admin.createDelegationToken().delegationToken().get(20, TimeUnit.SECONDS);
                setPassword(config, "SCRAM-SHA-256", token.tokenInfo().tokenId(), token.hmacAsBase64String(), " tokenauth=\"true\"");
            }
        } else {
            setPassword(config, mechanism, get("user"), get("password"), "");
        }
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(get("topic"), get("value"))).get(20, TimeUnit.SECONDS);
        }
    }
}

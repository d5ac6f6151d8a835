import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ConsumerGroupDescription;
import org.apache.kafka.clients.admin.ConsumerGroupListing;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.quota.ClientQuotaFilterComponent;

/** The admin verb of the compatibility tests: does what each line of standard input says. */
public final class AdminClient {
    private static final Gson GSON = new GsonBuilder().serializeNulls().create();

    private final Admin admin;

    private AdminClient(Admin admin) {
        this.admin = admin;
    }

    public static void main(String[] args) throws Exception {
        if (args.length != 1) {
            System.err.println("usage: BOOTSTRAP");
            System.exit(2);
        }
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(new FileOutputStream(FileDescriptor.out), true, StandardCharsets.UTF_8);
        try (Admin admin = Admin.create(Map.of(AdminClientConfig.BOOTSTRAP_SERVERS_CONFIG, args[0]))) {
            var client = new AdminClient(admin);
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                out.println(GSON.toJson(client.answer(JsonParser.parseString(line).getAsJsonObject())));
            }
        }
    }

    private JsonObject answer(JsonObject question) throws Exception {
        var answer = new JsonObject();
        try {
            answer.add("result", GSON.toJsonTree(perform(question.get("do").getAsString(), new Arguments(question))));
        } catch (ExecutionException e) {
            Errors error = Errors.forException(e.getCause());
            if (error == Errors.UNKNOWN_SERVER_ERROR) {
                throw e;
            }
            answer.addProperty("error", error.code());
        }
        return answer;
    }

    private Object perform(String operation, Arguments with) throws Exception {
        return switch (operation) {
            case "describe_cluster" -> nodes(node -> node.host() + ":" + node.port());
            case "create_topic" -> {
                var topic = new NewTopic(with.topic(), with.partitions(), (short) 1);
                yield admin.createTopics(List.of(topic.configs(with.strings("configs")))).all().get();
            }
            case "delete_topic" -> admin.deleteTopics(List.of(with.topic())).all().get();
            case "list_topics" -> admin.listTopics().names().get();
            case "describe_topic" ->
                only(admin.describeTopics(List.of(with.topic())).allTopicNames()).partitions().size();
            case "create_partitions" ->
                admin.createPartitions(Map.of(with.topic(), NewPartitions.increaseTo(with.partitions()))).all().get();
            case "describe_configs" -> describeConfigs(with);
            case "incremental_alter_configs" -> alterConfigs(with);
            case "list_offsets" ->
                only(admin.listOffsets(Map.of(with.partition(), with.offsetSpec())).all()).offset();
            case "delete_records" -> {
                var records = Map.of(with.partition(), RecordsToDelete.beforeOffset(with.offset()));
                yield admin.deleteRecords(records).lowWatermarks().get(with.partition()).get().lowWatermark();
            }
            case "list_groups" -> groups();
            case "describe_group" -> describeGroup(with);
            case "delete_group" -> admin.deleteConsumerGroups(List.of(with.group())).all().get();
            case "list_group_offsets" -> {
                var offsets = admin.listConsumerGroupOffsets(with.group()).partitionsToOffsetAndMetadata().get();
                OffsetAndMetadata committed = offsets.get(with.partition());
                yield committed == null ? null : committed.offset();
            }
            case "alter_group_offsets" -> {
                var offsets = Map.of(with.partition(), new OffsetAndMetadata(with.offset()));
                yield admin.alterConsumerGroupOffsets(with.group(), offsets).all().get();
            }
            case "delete_group_offsets" ->
                admin.deleteConsumerGroupOffsets(with.group(), Set.of(with.partition())).all().get();
            case "describe_log_dirs" -> describeLogDirs(with.topic());
            case "elect_leaders" -> {
                var error = only(admin.electLeaders(ElectionType.PREFERRED, Set.of(with.partition())).partitions());
                if (error.isPresent()) {
                    throw new ExecutionException(error.get());
                }
                yield null;
            }
            case "describe_client_quotas" -> {
                var name = ClientQuotaFilterComponent.ofEntity(ClientQuotaEntity.CLIENT_ID, with.text("client_id"));
                var quotas = admin.describeClientQuotas(ClientQuotaFilter.containsOnly(List.of(name))).entities().get();
                yield quotas.isEmpty() ? Map.of() : quotas.values().iterator().next();
            }
            case "alter_client_quotas" -> alterQuotas(with);
            case "describe_acls" -> admin.describeAcls(AclBindingFilter.ANY).values().get();
            case "describe_user_scram_credentials" -> {
                String user = with.text("user");
                yield admin.describeUserScramCredentials(List.of(user)).description(user).get();
            }
            default -> throw new IOException("no such operation: " + operation);
        };
    }

    private static <K, V> V only(KafkaFuture<Map<K, V>> answers) throws Exception {
        return answers.get().values().iterator().next();
    }

    private <T> List<T> nodes(Function<Node, T> field) throws Exception {
        return admin.describeCluster().nodes().get().stream().map(field).toList();
    }

    private Map<String, String> describeConfigs(Arguments with) throws Exception {
        var config = only(admin.describeConfigs(List.of(with.resource())).all());
        var values = new TreeMap<String, String>();
        for (String name : with.names("names")) {
            values.put(name, config.get(name).value());
        }
        return values;
    }

    private Void alterConfigs(Arguments with) throws Exception {
        var changes = new ArrayList<AlterConfigOp>();
        with.strings("set").forEach((name, value) -> changes.add(new AlterConfigOp(new ConfigEntry(name, value), OpType.SET)));
        for (String name : with.names("delete")) {
            changes.add(new AlterConfigOp(new ConfigEntry(name, null), OpType.DELETE));
        }
        return admin.incrementalAlterConfigs(Map.of(with.resource(), changes)).all().get();
    }

    @SuppressWarnings("removal") // The newest release has another way, 3.9 has only this one.
    private List<String> groups() throws Exception {
        return admin.listConsumerGroups().all().get().stream().map(ConsumerGroupListing::groupId).toList();
    }

    @SuppressWarnings("removal") // As above.
    private Map<String, Object> describeGroup(Arguments with) throws Exception {
        ConsumerGroupDescription group = only(admin.describeConsumerGroups(List.of(with.group())).all());
        return Map.of("state", group.state().toString(), "members", group.members().size());
    }

    private TreeSet<Integer> describeLogDirs(String topic) throws Exception {
        var partitions = new TreeSet<Integer>();
        for (var dirs : admin.describeLogDirs(nodes(Node::id)).allDescriptions().get().values()) {
            for (var dir : dirs.values()) {
                dir.replicaInfos().keySet().stream()
                    .filter(partition -> partition.topic().equals(topic))
                    .forEach(partition -> partitions.add(partition.partition()));
            }
        }
        return partitions;
    }

    private Void alterQuotas(Arguments with) throws Exception {
        var changes = new ArrayList<ClientQuotaAlteration.Op>();
        with.object("set").asMap().forEach(
            (name, value) -> changes.add(new ClientQuotaAlteration.Op(name, value.getAsDouble())));
        for (String name : with.names("delete")) {
            changes.add(new ClientQuotaAlteration.Op(name, null));
        }
        var entity = new ClientQuotaEntity(Map.of(ClientQuotaEntity.CLIENT_ID, with.text("client_id")));
        return admin.alterClientQuotas(List.of(new ClientQuotaAlteration(entity, changes))).all().get();
    }

    /** The fields of a line, as Kafka's types where several operations need them. */
    private record Arguments(JsonObject line) {
        String text(String name) {
            return line.get(name).getAsString();
        }

        JsonObject object(String name) {
            return line.getAsJsonObject(name);
        }

        Map<String, String> strings(String name) {
            var strings = new TreeMap<String, String>();
            object(name).asMap().forEach((key, value) -> strings.put(key, value.getAsString()));
            return strings;
        }

        List<String> names(String name) {
            return line.getAsJsonArray(name).asList().stream().map(JsonElement::getAsString).toList();
        }

        String topic() {
            return text("topic");
        }

        String group() {
            return text("group");
        }

        int partitions() {
            return line.get("partitions").getAsInt();
        }

        long offset() {
            return line.get("offset").getAsLong();
        }

        TopicPartition partition() {
            return new TopicPartition(topic(), line.get("partition").getAsInt());
        }

        ConfigResource resource() {
            return new ConfigResource(ConfigResource.Type.TOPIC, topic());
        }

        OffsetSpec offsetSpec() {
            return switch (text("at")) {
                case "earliest" -> OffsetSpec.earliest();
                case "latest" -> OffsetSpec.latest();
                default -> OffsetSpec.forTimestamp(line.get("at").getAsLong());
            };
        }
    }
}

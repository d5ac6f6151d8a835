import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The command-line tools of one version of Kafka against one server that is empty at first, and empty again at the end:
 * the same commands every time.
 */
public final class Commands {
    private final Server server;
    private final Tools tools;

    private Commands(Server server, Tools tools) {
        this.server = server;
        this.tools = tools;
    }

    public static void main(String[] args) throws Exception {
        if (args.length != 2) {
            System.err.println("usage: Commands BOOTSTRAP JARS");
            System.exit(2);
        }
        try (Server server = new Server(args[0])) {
            Tools tools = new Tools(args[0], Path.of(args[1]));
            new Commands(server, tools).run();
            new GroupCommands(server, tools).run();
            new ConsumerProtocolCommands(server, tools).run();
            new ShareGroupCommands(server, tools).run();
            server.clear();
        }
        // Some tools leave threads behind.
        System.exit(0);
    }

    private void run() throws Exception {
        createTopics();
        describeTopics();
        alterTopics();
        offsets();
        deleteRecords();
        replicas();
        topicConfigs();
        otherConfigs();
        clientMetrics();
        cluster();
        transactions();
        console();
        consoleGroups();
        verifiable();
        performance();
        deleteTopics();
    }

    private static void file(String name, String content) throws Exception {
        Files.writeString(Path.of(name), content);
    }

    private void createTopics() throws Exception {
        tools.run("""
            kafka-topics --list
            kafka-topics --describe --exclude-internal
            kafka-topics --create --topic orders --partitions 3 --replication-factor 1
            kafka-topics --create --topic orders
            kafka-topics --create --topic orders --if-not-exists
            kafka-topics --create --topic defaults
            kafka-topics --create --topic one_two
            kafka-topics --create --topic one.two
            kafka-topics --create --topic compacted --config cleanup.policy=compact --config max.message.bytes=2000000
            kafka-topics --create --topic assigned --replica-assignment 1,1,1
            kafka-topics --create --topic bad --replica-assignment 1:1
            kafka-topics --create --topic bad --partitions 0
            kafka-topics --create --topic bad --partitions -1
            kafka-topics --create --topic bad --replication-factor 0
            kafka-topics --create --topic bad --config nonsense=1
            kafka-topics --create --topic bad --config retention.ms=soon
            kafka-topics --create --topic bad --config cleanup.policy=never
            kafka-topics --create --topic bad --config max.message.bytes=-1
            kafka-topics --create --topic bad --config retention.ms
            kafka-topics --create --topic 'a name'
            kafka-topics --create --topic a/name
            kafka-topics --create --topic .
            kafka-topics --create --topic größe
            kafka-topics --list""");
        tools.run("kafka-topics --create --topic " + "n".repeat(250));
    }

    private void describeTopics() throws Exception {
        tools.run("""
            kafka-topics --list
            kafka-topics --list --exclude-internal
            kafka-topics --list --topic 'o.*'
            kafka-topics --list --topic orders,defaults
            kafka-topics --describe --exclude-internal
            kafka-topics --describe --topic orders
            kafka-topics --describe --topic '[oc].*'
            kafka-topics --describe --topic nowhere
            kafka-topics --describe --topic nowhere --if-exists
            kafka-topics --describe --topic-id AAAAAAAAAAAAAAAAAAAAAQ
            kafka-topics --describe --topic-id nonsense
            kafka-topics --describe --topics-with-overrides --exclude-internal
            kafka-topics --describe --topic compacted --topics-with-overrides
            kafka-topics --describe --under-replicated-partitions
            kafka-topics --describe --unavailable-partitions
            kafka-topics --describe --under-min-isr-partitions
            kafka-topics --describe --at-min-isr-partitions --topic orders
            kafka-topics --describe --partition-size-limit-per-response 2 --exclude-internal""");
    }

    private void alterTopics() throws Exception {
        tools.run("""
            kafka-topics --alter --topic defaults --partitions 4
            kafka-topics --alter --topic defaults --partitions 4
            kafka-topics --alter --topic defaults --partitions 2
            kafka-topics --alter --topic defaults --partitions 0
            kafka-topics --alter --topic nowhere --partitions 4
            kafka-topics --alter --topic nowhere --partitions 4 --if-exists
            kafka-topics --alter --topic assigned --partitions 5 --replica-assignment 1,1,1,1,1
            kafka-topics --alter --topic assigned --partitions 7 --replica-assignment 1,1,1,1,1,1
            kafka-topics --describe --topic defaults
            kafka-topics --describe --topic assigned""");
    }

    private void offsets() throws Exception {
        for (int n = 0; n < 5; n++) {
            server.produce("orders", 0, Server.LONG_AGO + n * Server.MINUTE);
        }
        // The greatest timestamp is not the last.
        server.produce("orders", 1, Server.LONG_AGO + 10 * Server.MINUTE);
        server.produce("orders", 1, Server.LONG_AGO);
        for (String time : new String[] {"latest", "earliest", "max-timestamp", "earliest-local", "latest-tiered", "-1", "-2", "-3",
            "-4", "-5", "-6", "0", "1699999320000", "1699999800001", "4102444800000", "soon"}) {
            tools.run("kafka-get-offsets --topic orders --time " + time);
        }
        tools.run("""
            kafka-get-offsets
            kafka-get-offsets --exclude-internal-topics
            kafka-get-offsets --topic orders --partitions 0,2
            kafka-get-offsets --topic orders --partitions 7
            kafka-get-offsets --topic nowhere
            kafka-get-offsets --topic '.*s'
            kafka-get-offsets --topic-partitions orders:0
            kafka-get-offsets --topic-partitions orders:1-3,defaults:0
            kafka-get-offsets --topic-partitions orders:-2,:3""");
    }

    /** Of two partitions of orders, of which the second is left as it is. */
    private static String partitions(String fields) {
        return "{\"version\": 1, \"partitions\": [{\"topic\": \"orders\", \"partition\": 0, " + fields + "}]}";
    }

    private void deleteRecords() throws Exception {
        file("two.json", partitions("\"offset\": 2"));
        file("one.json", partitions("\"offset\": 1"));
        file("end.json", partitions("\"offset\": -1"));
        file("past.json", partitions("\"offset\": 1000"));
        file("negative.json", partitions("\"offset\": -2"));
        file("twice.json", partitions("\"offset\": 3").replace("}]", "}, {\"topic\": \"orders\", \"partition\": 0, \"offset\": 4}]"));
        tools.run("""
            kafka-delete-records --offset-json-file two.json
            kafka-get-offsets --topic orders --time earliest
            kafka-delete-records --offset-json-file one.json
            kafka-delete-records --offset-json-file past.json
            kafka-delete-records --offset-json-file negative.json
            kafka-delete-records --offset-json-file twice.json
            kafka-delete-records --offset-json-file end.json
            kafka-get-offsets --topic orders --time earliest
            kafka-get-offsets --topic orders --time latest""");
    }

    private void replicas() throws Exception {
        file("same.json", partitions("\"replicas\": [1]"));
        file("other.json", partitions("\"replicas\": [99]"));
        file("directory.json", partitions("\"replicas\": [1], \"log_dirs\": [\"/nowhere\"]"));
        file("elsewhere.json", partitions("\"replicas\": [1]").replace("orders", "nowhere"));
        file("topics.json", "{\"version\": 1, \"topics\": [{\"topic\": \"orders\"}]}");
        file("no-topics.json", "{\"version\": 1, \"topics\": [{\"topic\": \"nowhere\"}]}");
        tools.run("""
            kafka-log-dirs --describe --broker-list 1 --topic-list orders
            kafka-log-dirs --describe --broker-list 1,99
            kafka-log-dirs --describe --topic-list nowhere
            kafka-leader-election --election-type preferred --all-topic-partitions
            kafka-leader-election --election-type preferred --topic orders --partition 0
            kafka-leader-election --election-type unclean --topic orders --partition 1
            kafka-leader-election --election-type preferred --topic orders --partition 9
            kafka-leader-election --election-type preferred --topic nowhere --partition 0
            kafka-leader-election --election-type preferred --path-to-json-file same.json
            kafka-leader-election --election-type preferred --path-to-json-file elsewhere.json
            kafka-reassign-partitions --list
            kafka-reassign-partitions --generate --broker-list 1 --topics-to-move-json-file topics.json
            kafka-reassign-partitions --generate --broker-list 99 --topics-to-move-json-file topics.json
            kafka-reassign-partitions --generate --broker-list 1 --topics-to-move-json-file no-topics.json
            kafka-reassign-partitions --execute --reassignment-json-file same.json""");
        // On several Kafka brokers, this can move the partition.
        Server.until("no reassignment", () -> server.admin.listPartitionReassignments().reassignments().get().isEmpty());
        tools.run("""
            kafka-reassign-partitions --verify --reassignment-json-file same.json --preserve-throttles
            kafka-reassign-partitions --verify --reassignment-json-file same.json
            kafka-reassign-partitions --cancel --reassignment-json-file same.json
            kafka-reassign-partitions --execute --reassignment-json-file same.json --throttle 1000000
            kafka-reassign-partitions --verify --reassignment-json-file same.json
            kafka-reassign-partitions --execute --reassignment-json-file other.json
            kafka-reassign-partitions --execute --reassignment-json-file directory.json
            kafka-reassign-partitions --execute --reassignment-json-file elsewhere.json
            kafka-reassign-partitions --verify --reassignment-json-file elsewhere.json
            kafka-reassign-partitions --list""");
    }

    private void topicConfigs() throws Exception {
        file("configs.properties", "retention.bytes=1000000\nsegment.bytes=2000000\n");
        tools.run("""
            kafka-configs --describe --topic defaults
            kafka-configs --describe --topic defaults --all
            kafka-configs --describe --topic nowhere
            kafka-configs --alter --topic defaults --add-config retention.ms=60000,cleanup.policy=[compact,delete]
            kafka-configs --describe --topic defaults
            kafka-configs --alter --entity-type topics --entity-name defaults --add-config retention.ms=70000
            kafka-configs --alter --topic defaults --add-config-file configs.properties --delete-config retention.ms
            kafka-configs --describe --entity-type topics --entity-name defaults
            kafka-topics --describe --topic defaults
            kafka-configs --alter --topic defaults --delete-config retention.ms
            kafka-configs --alter --topic defaults --delete-config cleanup.policy,retention.bytes,segment.bytes
            kafka-configs --describe --topic defaults
            kafka-configs --alter --topic defaults --add-config retention.ms=soon
            kafka-configs --alter --topic defaults --add-config retention.ms=-2
            kafka-configs --alter --topic defaults --add-config retention.ms=
            kafka-configs --alter --topic defaults --add-config cleanup.policy=never
            kafka-configs --alter --topic defaults --add-config compression.type=rar
            kafka-configs --alter --topic defaults --add-config min.insync.replicas=0
            kafka-configs --alter --topic defaults --add-config message.timestamp.type=Sometimes
            kafka-configs --alter --topic defaults --add-config nonsense=1
            kafka-configs --alter --topic defaults --delete-config nonsense
            kafka-configs --alter --topic nowhere --add-config retention.ms=1
            kafka-configs --describe --topic defaults""");
    }

    private void otherConfigs() throws Exception {
        tools.run("""
            kafka-configs --describe --broker 1
            kafka-configs --describe --broker 1 --all
            kafka-configs --describe --broker 99
            kafka-configs --describe --broker-defaults
            kafka-configs --describe --entity-type brokers
            kafka-configs --alter --broker 1 --add-config log.flush.interval.messages=12345
            kafka-configs --alter --broker-defaults --add-config log.flush.interval.messages=54321
            kafka-configs --describe --broker 1
            kafka-configs --describe --broker-defaults
            kafka-configs --alter --broker 1 --delete-config log.flush.interval.messages
            kafka-configs --describe --broker 1
            kafka-configs --alter --broker-defaults --delete-config log.flush.interval.messages
            kafka-configs --alter --broker 1 --add-config log.dirs=/elsewhere
            kafka-configs --alter --broker 1 --add-config num.io.threads=none
            kafka-configs --describe --broker-logger 1
            kafka-configs --alter --broker-logger 1 --add-config kafka.server=DEBUG
            kafka-configs --alter --broker-logger 1 --add-config kafka.server=LOUD
            kafka-configs --describe --group readers
            kafka-configs --alter --group readers --add-config consumer.session.timeout.ms=50000
            kafka-configs --describe --group readers
            kafka-configs --describe --entity-type groups
            kafka-configs --alter --group readers --add-config consumer.session.timeout.ms=1
            kafka-configs --alter --group readers --add-config nonsense=1
            kafka-configs --alter --group readers --delete-config consumer.session.timeout.ms
            kafka-configs --describe --group readers
            kafka-configs --describe --client app
            kafka-configs --alter --client app --add-config producer_byte_rate=1000000
            kafka-configs --alter --client-defaults --add-config request_percentage=50
            kafka-configs --alter --user alice --add-config controller_mutation_rate=10.5
            kafka-configs --alter --user alice --client app --add-config producer_byte_rate=5000
            kafka-configs --alter --user-defaults --add-config producer_byte_rate=1000000000
            kafka-configs --alter --ip 127.0.0.9 --add-config connection_creation_rate=100
            kafka-configs --alter --ip-defaults --add-config connection_creation_rate=10000
            kafka-configs --describe --client app
            kafka-configs --describe --client-defaults
            kafka-configs --describe --user alice
            kafka-configs --describe --user alice --client app
            kafka-configs --describe --user-defaults
            kafka-configs --describe --ip 127.0.0.9
            kafka-configs --describe --ip-defaults
            kafka-configs --describe --entity-type clients
            kafka-configs --describe --entity-type users
            kafka-configs --describe --entity-type users --entity-type clients
            kafka-configs --describe --entity-type ips
            kafka-configs --alter --client app --add-config producer_byte_rate=-1
            kafka-configs --alter --client app --delete-config producer_byte_rate
            kafka-configs --alter --client-defaults --delete-config request_percentage
            kafka-configs --alter --user alice --delete-config controller_mutation_rate
            kafka-configs --alter --user alice --client app --delete-config producer_byte_rate
            kafka-configs --alter --user-defaults --delete-config producer_byte_rate
            kafka-configs --alter --ip 127.0.0.9 --delete-config connection_creation_rate
            kafka-configs --alter --ip-defaults --delete-config connection_creation_rate
            kafka-configs --describe --entity-type users --entity-type clients
            kafka-configs --alter --user alice --add-config SCRAM-SHA-256=[password=secret]
            kafka-configs --describe --user alice
            kafka-configs --alter --user alice --delete-config SCRAM-SHA-256""");
    }

    private void clientMetrics() throws Exception {
        tools.run("""
            kafka-client-metrics --list
            kafka-client-metrics --alter --name producers --metrics org.apache.kafka.producer. --interval 1000 --match client_id=app
            kafka-client-metrics --describe --name producers
            kafka-client-metrics --describe
            kafka-client-metrics --list
            kafka-configs --describe --client-metrics producers
            kafka-client-metrics --alter --name producers --interval 1
            kafka-client-metrics --alter --name producers --match nonsense=1
            kafka-client-metrics --alter --name producers --match 'client_id=['
            kafka-client-metrics --describe --name nothing
            kafka-client-metrics --delete --name producers
            kafka-client-metrics --delete --name producers
            kafka-client-metrics --list""");
    }

    private void cluster() throws Exception {
        file("empty.properties", "");
        tools.run("""
            kafka-broker-api-versions
            kafka-cluster cluster-id --bootstrap-server SERVER
            kafka-cluster list-endpoints --bootstrap-server SERVER
            kafka-cluster list-endpoints --bootstrap-server SERVER --include-fenced-brokers
            kafka-cluster unregister --bootstrap-server SERVER --id 99
            kafka-features describe
            kafka-features upgrade --feature transaction.version=2
            kafka-features upgrade --feature group.version=1
            kafka-features upgrade --feature share.version=2
            kafka-features upgrade --feature nonsense=1
            kafka-metadata-quorum describe --status
            kafka-metadata-quorum describe --replication
            kafka-metadata-quorum describe --replication --human-readable
            kafka-metadata-quorum remove-controller --controller-id 99 --controller-directory-id AAAAAAAAAAAAAAAAAAAAAQ
            kafka-acls --list
            kafka-acls --add --allow-principal User:alice --operation Read --topic orders
            kafka-acls --remove --topic orders --force
            kafka-delegation-tokens --create --max-life-time-period -1 --renewer-principal User:alice --command-config empty.properties
            kafka-delegation-tokens --describe --command-config empty.properties
            kafka-delegation-tokens --renew --renew-time-period -1 --hmac AAAA --command-config empty.properties
            kafka-delegation-tokens --expire --expiry-time-period -1 --hmac AAAA --command-config empty.properties""");
    }

    private void transactions() throws Exception {
        tools.run("""
            kafka-transactions list
            kafka-transactions list --duration-filter 1000
            kafka-transactions describe --transactional-id none
            kafka-transactions describe-producers --topic orders --partition 0
            kafka-transactions find-hanging --broker-id 1
            kafka-transactions find-hanging --topic orders
            kafka-transactions abort --topic orders --partition 0 --start-offset 0
            kafka-topics --create --topic hanging --partitions 1""");
        server.leaveTransactionOpen("hanging");
        tools.run("""
            kafka-transactions abort --topic hanging --partition 0 --start-offset 0
            kafka-transactions abort --topic hanging --partition 0 --start-offset 0""");
    }

    private void console() throws Exception {
        file("lines.txt", "one\ntwo\n\nfour: größer, 大\n");
        file("keys.txt", "key 1\tvalue 1\nkey 2\t\nNULL\tno key\nkey 4\tNULL\n");
        file("no-separator.txt", "key 1\tvalue 1\nno tab\n");
        file("headers.txt", "one:1,two:2\tkey 1\tvalue 1\none:1\tkey 2\t\nh:x\tNULL\tno key\n");
        tools.run("""
            kafka-topics --create --topic lines --partitions 1
            kafka-console-producer --topic lines < lines.txt
            kafka-console-producer --topic lines --property parse.key=true --property null.marker=NULL < keys.txt
            kafka-console-producer --topic lines --property parse.key=true < no-separator.txt
            kafka-console-producer --topic lines --property parse.key=true --property ignore.error=true < no-separator.txt
            kafka-console-producer --topic lines --property parse.key=true --property parse.headers=true < headers.txt
            kafka-console-producer --topic lines --sync --request-required-acks 0 < lines.txt
            kafka-console-producer --topic lines --compression-codec zstd --request-required-acks 1 < lines.txt
            kafka-console-producer --topic made-by-a-record < lines.txt
            kafka-console-producer --topic 'a name' --max-block-ms 2000 < lines.txt
            kafka-topics --describe --topic made-by-a-record
            kafka-get-offsets --topic lines
            kafka-console-consumer --topic lines --from-beginning --max-messages 22
            kafka-console-consumer --topic lines --partition 0 --offset earliest --max-messages 3
            kafka-console-consumer --topic lines --partition 0 --offset 4 --max-messages 4 --property print.key=true
            kafka-console-consumer --topic lines --partition 0 --offset 4 --max-messages 9 --property print.headers=true \
            --property print.key=true --property print.partition=true --property print.offset=true --property null.literal=NULL
            kafka-console-consumer --topic lines --partition 0 --offset latest --timeout-ms 500
            kafka-console-consumer --topic lines --partition 0 --offset 1000 --max-messages 1 --timeout-ms 3000
            kafka-console-consumer --topic lines --partition 9 --offset earliest --max-messages 1 --timeout-ms 1000
            kafka-console-consumer --topic lines --partition 0 --from-beginning --max-messages 2 --isolation-level read_committed
            kafka-console-consumer --include 'line.*' --from-beginning --max-messages 22 --timeout-ms 30000""");
    }

    private void consoleGroups() throws Exception {
        tools.run("""
            kafka-console-consumer --topic lines --group console --from-beginning --max-messages 10
            kafka-consumer-groups --describe --group console --offsets
            kafka-console-consumer --topic lines --group console --from-beginning --max-messages 4
            kafka-consumer-groups --describe --group console --offsets
            kafka-streams-application-reset --application-id console --input-topics lines --to-offset 2
            kafka-streams-application-reset --application-id console --input-topics nowhere
            kafka-streams-application-reset --application-id console --input-topics lines --dry-run
            kafka-consumer-groups --describe --group console --offsets
            kafka-consumer-groups --delete --group console""");
    }

    private void verifiable() throws Exception {
        tools.run("""
            kafka-topics --create --topic numbers --partitions 1
            kafka-verifiable-producer --topic numbers --max-messages 20
            kafka-verifiable-producer --topic numbers --max-messages 5 --value-prefix 7 --repeating-keys 2 --acks 1
            kafka-verifiable-producer --topic numbers --max-messages 2 --message-create-time 1699999200000
            kafka-get-offsets --topic numbers
            kafka-console-consumer --topic numbers --partition 0 --from-beginning --max-messages 27 --property print.key=true
            kafka-verifiable-consumer --topic numbers --group-id verifier --max-messages 27 --verbose
            kafka-consumer-groups --describe --group verifier --offsets
            kafka-consumer-groups --delete --group verifier""");
    }

    private void performance() throws Exception {
        tools.run("""
            kafka-topics --create --topic many --partitions 1
            kafka-producer-perf-test --topic many --num-records 5000 --record-size 100 --throughput -1 --producer-props \
            bootstrap.servers=SERVER compression.type=lz4
            kafka-get-offsets --topic many --time earliest
            kafka-consumer-perf-test --topic many --group perf --messages 5000
            kafka-consumer-groups --describe --group perf --offsets
            kafka-e2e-latency SERVER many 50 all 100
            kafka-get-offsets --topic many --time earliest""");
    }

    private void deleteTopics() throws Exception {
        tools.run("""
            kafka-topics --delete --topic orders
            kafka-topics --delete --topic orders
            kafka-topics --delete --topic orders --if-exists
            kafka-topics --delete --topic 'one.*'
            kafka-topics --describe --topic orders
            kafka-topics --list""");
        server.clear();
    }
}

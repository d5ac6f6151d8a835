import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.TransactionDescription;
import org.apache.kafka.common.TopicPartition;

/** What the checks ask a server for. A name stands for a topic, a transactional id and a group. */
final class Server {
    private static final int TIMEOUT = 600_000;

    final String address;
    final Admin admin;
    final Topics topics;

    Server(String address) {
        this.address = address;
        admin = Admin.create(Map.of("bootstrap.servers", address));
        topics = new Topics(address, "transactions");
    }

    /** Producers and checks use the first partition. */
    TopicPartition partition(String name) {
        return new TopicPartition(topics.name(name), 0);
    }

    Steps producer(String name, String value) {
        return producer(name, value, TIMEOUT);
    }

    Steps producer(String name, String value, int timeout) {
        return new Steps(address, topics.name(name), timeout, partition(name), value);
    }

    /** The values that readers of committed records get. */
    List<String> committed(String name) {
        return topics.records(topics.name(name)).stream().map(record -> record.value()).toList();
    }

    Set<TopicPartition> committedOffsets(String name) throws Exception {
        return admin.listConsumerGroupOffsets(topics.name(name)).partitionsToOffsetAndMetadata().get().keySet();
    }

    TransactionDescription transaction(String name) throws Exception {
        return admin.describeTransactions(List.of(topics.name(name))).description(topics.name(name)).get();
    }
}

package fixture;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Collections;
import org.apache.kafka.common.DirectoryId;
import org.apache.kafka.common.message.MetadataResponseData;
import org.apache.kafka.common.metadata.FeatureLevelRecord;
import org.apache.kafka.common.metadata.PartitionRecord;
import org.apache.kafka.common.metadata.RegisterBrokerRecord;
import org.apache.kafka.common.metadata.TopicRecord;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.MetadataRequest;
import org.apache.kafka.common.requests.MetadataResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.server.common.MetadataVersion;

/** Converts a gateway's Metadata response to the image from which Kafka's metadata cache responds. */
final class Metadata {
    private Metadata() {
    }

    static MetadataImage read(Gateway gateway) {
        MetadataResponseData response = Gateway.unchecked(() -> request(gateway));
        MetadataDelta delta = new MetadataDelta.Builder().setImage(MetadataImage.EMPTY).build();
        delta.replay(new FeatureLevelRecord().setName(MetadataVersion.FEATURE_NAME).setFeatureLevel(MetadataVersion.IBP_4_0_IV3.featureLevel()));
        response.brokers().forEach(broker -> delta.replay(new RegisterBrokerRecord().setBrokerId(broker.nodeId()).setRack(broker.rack()).setFenced(false)));
        response.topics().forEach(topic -> {
            delta.replay(new TopicRecord().setName(topic.name()).setTopicId(topic.topicId()));
            topic.partitions().forEach(partition -> delta.replay(new PartitionRecord()
                .setTopicId(topic.topicId())
                .setPartitionId(partition.partitionIndex())
                .setLeader(partition.leaderId())
                .setLeaderEpoch(partition.leaderEpoch())
                .setReplicas(partition.replicaNodes())
                .setIsr(partition.isrNodes())
                .setDirectories(Collections.nCopies(partition.replicaNodes().size(), DirectoryId.UNASSIGNED))));
        });
        return delta.apply(new MetadataProvenance(0, 0, 0, true));
    }

    /** An Admin client could send the request to another gateway. */
    private static MetadataResponseData request(Gateway gateway) throws Exception {
        MetadataRequest request = MetadataRequest.Builder.allTopics().build();
        RequestHeader header = new RequestHeader(request.apiKey(), request.version(), "fixture", 0);
        ByteBuffer sent = request.serializeWithHeader(header);
        try (Socket socket = new Socket("localhost", gateway.port(Gateway.LISTENER))) {
            socket.setTcpNoDelay(true);
            DataOutputStream output = new DataOutputStream(socket.getOutputStream());
            output.writeInt(sent.remaining());
            output.write(sent.array(), sent.position(), sent.remaining());
            DataInputStream input = new DataInputStream(socket.getInputStream());
            ByteBuffer received = ByteBuffer.wrap(input.readNBytes(input.readInt()));
            return ((MetadataResponse) AbstractResponse.parseResponse(received, header)).data();
        }
    }
}

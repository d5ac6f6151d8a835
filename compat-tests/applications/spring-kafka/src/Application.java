import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.BackOff;
import org.springframework.kafka.annotation.DltHandler;
import org.springframework.kafka.annotation.EnableKafkaRetryTopic;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.config.TopicBuilder;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.ConcurrentMessageListenerContainer;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.util.backoff.FixedBackOff;

/**
 * An application of Spring for Apache Kafka that handles each record of three topics; some it cannot handle.
 * Prints "N passed, N failed" at the end.
 */
@Configuration
@EnableKafkaRetryTopic
public class Application {
    private static final int RECORDS = 300;
    private static final List<String> TOPICS = List.of("orders", "payments", "events");

    /** Of each record the topics in which the application saw it, in order. */
    private final Map<String, List<String>> seen = new ConcurrentHashMap<>();
    /** How many have not come to their end. */
    private final CountDownLatch left = new CountDownLatch(TOPICS.size() * RECORDS);

    @Value("${server}")
    private String server;
    @Value("${run}")
    private String run;

    public static void main(String[] arguments) {
        var topics = new Topics(arguments[0], "spring");
        System.setProperty("server", arguments[0]);
        System.setProperty("run", topics.name(""));
        var checks = new Checks();
        var context = new AnnotationConfigApplicationContext(Application.class);
        var application = context.getBean(Application.class);
        checks.check("every_record_comes_to_its_end", () -> {
            var orders = (ConcurrentMessageListenerContainer<?, ?>) context.getBean(KafkaListenerEndpointRegistry.class)
                .getListenerContainer("orders");
            Checks.await("each thread has a partition", () -> orders.getContainers().stream()
                .allMatch(container -> container.getAssignedPartitions().size() == 1));
            application.send();
            Checks.expect(true, application.left.await(Checks.PATIENCE.toSeconds(), TimeUnit.SECONDS));
        });
        context.close();
        for (String topic : TOPICS) {
            checks.check(topic + "_are_seen_where_they_should_be", () -> application.check(topic));
            checks.check(topic + "_are_committed", () -> Checks.expect(true, topics.isRead(topics.name(topic), topics.name(topic))));
        }
        checks.check("a_template_rolls_back_what_fails", () -> rollsBack(arguments[0], topics));
        checks.end();
    }

    private static void rollsBack(String server, Topics topics) throws Exception {
        String topic = topics.create("template");
        var factory = new DefaultKafkaProducerFactory<String, String>(
            Map.of("bootstrap.servers", server), new StringSerializer(), new StringSerializer());
        factory.setTransactionIdPrefix(topic);
        var template = new KafkaTemplate<>(factory);
        for (String value : List.of("first", "bad", "last")) {
            try {
                template.executeInTransaction(operations -> {
                    var sent = operations.send(topic, "key", value).join();
                    if (value.equals("bad")) {
                        throw new IllegalStateException("the failure that this test makes");
                    }
                    return sent;
                });
            } catch (IllegalStateException failure) {
                Checks.expect("bad", value);
            }
        }
        factory.destroy();
        Checks.expect(List.of("first", "last"), topics.records(topic).stream().map(ConsumerRecord::value).toList());
    }

    // What an application declares.

    @Bean
    KafkaAdmin admin() {
        return new KafkaAdmin(Map.of("bootstrap.servers", server));
    }

    @Bean
    KafkaAdmin.NewTopics topics() {
        return new KafkaAdmin.NewTopics(List.of("orders", "orders-dlt", "payments", "events").stream()
            .map(name -> TopicBuilder.name(run + name).partitions(Topics.PARTITIONS).build()).toArray(NewTopic[]::new));
    }

    @Bean
    KafkaTemplate<String, String> template() {
        return new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(
            Map.of("bootstrap.servers", server), new StringSerializer(), new StringSerializer()));
    }

    @Bean
    TaskScheduler scheduler() {
        return new ThreadPoolTaskScheduler();
    }

    /** A record is tried three times, then it goes to the dead letters. */
    @Bean
    ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory(KafkaTemplate<String, String> template) {
        var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
        // A fetch that waits for more holds up the one for a record that is tried again.
        factory.setConsumerFactory(new DefaultKafkaConsumerFactory<>(
            Map.of("bootstrap.servers", server, "auto.offset.reset", "earliest", "fetch.max.wait.ms", 50),
            new StringDeserializer(), new StringDeserializer()));
        factory.setCommonErrorHandler(new DefaultErrorHandler(new DeadLetterPublishingRecoverer(template), new FixedBackOff(20, 2)));
        return factory;
    }

    @KafkaListener(id = "orders", groupId = "${run}orders", topics = "${run}orders", concurrency = "" + Topics.PARTITIONS)
    void order(ConsumerRecord<String, String> order) {
        handle(order);
    }

    @KafkaListener(groupId = "${run}orders-dlt", topics = "${run}orders-dlt")
    void deadOrder(ConsumerRecord<String, String> order) {
        note(order);
        left.countDown();
    }

    /** A record that fails waits in a topic of its own, while the next ones are handled. */
    @RetryableTopic(attempts = "3", backOff = @BackOff(delay = 200, multiplier = 2))
    @KafkaListener(groupId = "${run}payments", topics = "${run}payments")
    void payment(ConsumerRecord<String, String> payment) {
        handle(payment);
    }

    @DltHandler
    void deadPayment(ConsumerRecord<String, String> payment) {
        note(payment);
        left.countDown();
    }

    @KafkaListener(groupId = "${run}events", topics = "${run}events", batch = "true")
    void events(List<ConsumerRecord<String, String>> events) {
        events.forEach(this::note);
        events.forEach(event -> left.countDown());
    }

    /** One in ten is never handled, another one when it comes for the third time. */
    private void handle(ConsumerRecord<String, String> record) {
        int times = note(record);
        if (record.value().endsWith("1") || record.value().endsWith("2") && times < 3) {
            throw new IllegalStateException("cannot handle " + record.value());
        }
        left.countDown();
    }

    private int note(ConsumerRecord<String, String> record) {
        var topics = seen.computeIfAbsent(record.value(), value -> new CopyOnWriteArrayList<>());
        topics.add(record.topic().substring(run.length()));
        return topics.size();
    }

    // The test.

    private void send() {
        var template = template();
        CompletableFuture.allOf(TOPICS.stream().flatMap(topic -> IntStream.range(0, RECORDS)
            .mapToObj(i -> template.send(run + topic, "" + i, topic + " " + i))).toArray(CompletableFuture[]::new)).join();
    }

    private void check(String topic) {
        var expected = IntStream.range(0, RECORDS).mapToObj(i -> topic + " " + i + ": " + way(topic, i % 10));
        var actual = seen.entrySet().stream().map(record -> record.getKey() + ": " + record.getValue());
        Checks.expectSame(expected, actual.filter(record -> record.startsWith(topic + " ")));
    }

    private static List<String> way(String topic, int digit) {
        if (topic.equals("events") || digit != 1 && digit != 2) {
            return List.of(topic);
        }
        var way = new ArrayList<>(topic.equals("orders") ? List.of("orders", "orders", "orders")
            : List.of("payments", "payments-retry-200", "payments-retry-400"));
        if (digit == 1) {
            way.add(topic + "-dlt");
        }
        return way;
    }
}

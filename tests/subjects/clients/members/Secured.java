// A Java client with the given configuration. Usage: Secured ROUNDS KEY=VALUE...
//
// Creates the topic "secured" if needed, sends ROUNDS records 100 ms apart, and reads the last one back. Prints how often the
// producer re-authenticated on its connection. On failure, prints the client's error and exits with 1.

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Secured {
    private static final String TOPIC = "secured";

    public static void main(String[] arguments) throws Exception {
        Map<String, Object> config = new HashMap<>(Map.of(
            "default.api.timeout.ms", 20000, "request.timeout.ms", 10000, "max.block.ms", 20000, "delivery.timeout.ms", 20000));
        for (int i = 1; i < arguments.length; i++) {
            String[] pair = arguments[i].split("=", 2);
            config.put(pair[0], pair[1]);
        }
        try {
            work(Integer.parseInt(arguments[0]), config);
        } catch (Exception error) {
            Throwable cause = error instanceof ExecutionException ? error.getCause() : error;
            System.out.println(cause.getClass().getSimpleName() + ": " + cause.getMessage());
            System.exit(1);
        }
    }

    private static void work(int rounds, Map<String, Object> config) throws Exception {
        try (Admin admin = Admin.create(config)) {
            admin.createTopics(List.of(new NewTopic(TOPIC, Optional.of(1), Optional.empty()))).all().get();
        } catch (ExecutionException error) {
            if (!(error.getCause() instanceof TopicExistsException)) {
                throw error;
            }
        }
        long offset = 0;
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            for (int round = 0; round < rounds; round++) {
                offset = producer.send(new ProducerRecord<>(TOPIC, "round " + round)).get().offset();
                Thread.sleep(100);
            }
            producer.metrics().forEach((name, metric) -> {
                if (name.name().equals("successful-reauthentication-total")) {
                    System.out.println("logged in again: " + ((Double) metric.metricValue()).intValue());
                }
            });
        }
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            TopicPartition partition = new TopicPartition(TOPIC, 0);
            consumer.assign(List.of(partition));
            consumer.seek(partition, offset);
            for (var record : consumer.poll(Duration.ofSeconds(20))) {
                System.out.println(record.value());
            }
        }
    }
}

// The applications of the Java client. Usage: Applications ROLE:NAME...      (see ../applications.py)

import java.io.FileReader;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;

import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public record Applications(String role, String name) implements Runnable, ConsumerRebalanceListener {
    private static final long INTERVAL_MS = Long.parseLong(System.getenv("ROUTINE_INTERVAL_MS"));
    private static final Duration POLL = Duration.ofSeconds(1);

    public static void main(String[] arguments) {
        for (String application : arguments) {
            String[] fields = application.split(":");
            new Thread(new Applications(fields[0], fields[1])).start();
        }
    }

    @Override
    public void run() {
        try {
            switch (role) {
                case "producer" -> produce();
                case "group" -> consume(Map.of());
                case "rack" -> consume(Map.of("client.rack", System.getenv("ROUTINE_RACK")));
                case "exactly-once" -> transact();
                case "queue" -> work();
                default -> throw new IllegalArgumentException(role);
            }
        } catch (Exception error) {
            error.printStackTrace();
            report("fatal", error);
        }
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        report("assigned", partitions);
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

    private void report(String event, Object details) {
        System.out.println(event + " " + name + " " + details);
    }

    private void reportRecord(ConsumerRecord<String, String> record) {
        report("progress", record.partition() + " " + record.value());
    }

    private Properties settings(Map<String, String> more) throws IOException {
        Properties settings = new Properties();
        try (var file = new FileReader(System.getenv("ROUTINE_PROPERTIES"))) {
            settings.load(file);
        }
        settings.put("group.id", name);
        for (String part : List.of("key", "value")) {
            settings.put(part + ".serializer", StringSerializer.class);
            settings.put(part + ".deserializer", StringDeserializer.class);
        }
        settings.putAll(more);
        return settings;
    }

    private void produce() throws Exception {
        var producer = new KafkaProducer<String, String>(settings(Map.of()));
        for (;; Thread.sleep(INTERVAL_MS)) {
            String value = Long.toString(System.currentTimeMillis());
            for (String key : System.getenv("ROUTINE_KEYS").split(",")) {
                producer.send(new ProducerRecord<>("output", key, value), (sent, error) -> {
                    if (error == null) {
                        report("progress", sent.partition() + " " + value);
                    } else {
                        report("error", error);
                    }
                });
            }
            producer.flush();
        }
    }

    private KafkaConsumer<String, String> subscribe(Map<String, String> more) throws IOException {
        var consumer = new KafkaConsumer<String, String>(settings(more));
        consumer.subscribe(List.of("input"), this);
        return consumer;
    }

    private void consume(Map<String, String> more) throws IOException {
        var consumer = subscribe(more);
        while (true) {
            consumer.poll(POLL).forEach(this::reportRecord);
        }
    }

    private void transact() throws Exception {
        var producer = new KafkaProducer<String, String>(settings(Map.of("transactional.id", name)));
        producer.initTransactions();
        var consumer = subscribe(Map.of("enable.auto.commit", "false", "isolation.level", "read_committed"));
        var records = new ArrayList<ConsumerRecord<String, String>>();
        for (;; Thread.sleep(INTERVAL_MS)) {
            consumer.poll(POLL).forEach(records::add);
            if (records.isEmpty()) {
                continue;
            }
            producer.beginTransaction();
            try {
                var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
                for (var record : records) {
                    producer.send(new ProducerRecord<>("output", record.key(), record.value()));
                    offsets.put(new TopicPartition("input", record.partition()), new OffsetAndMetadata(record.offset() + 1));
                }
                producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
                producer.commitTransaction();
            } catch (KafkaException error) {
                report("error", error);
                producer.abortTransaction(); // Throws if the error was fatal.
                continue;
            }
            records.forEach(this::reportRecord);
            records.clear();
        }
    }

    private void work() throws IOException {
        var consumer = new KafkaShareConsumer<String, String>(settings(Map.of()));
        consumer.subscribe(List.of("input"));
        while (true) {
            consumer.poll(POLL).forEach(this::reportRecord);
        }
    }
}

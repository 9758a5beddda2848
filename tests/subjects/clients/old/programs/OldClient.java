import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java client. ../__main__.py describes the arguments and the output. */
public class OldClient {
    public static void main(String[] args) throws Exception {
        String bootstrap = args[0];
        String name = args[1];
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int number = 0; number < Integer.parseInt(args[2]); number++) {
                producer.send(new ProducerRecord<>(name, Integer.toString(number), "value")).get();
            }
        }
        settings = Map.of("bootstrap.servers", bootstrap, "group.id", name, "auto.offset.reset", "earliest", "enable.auto.commit", false);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(name));
            while (true) {
                var records = consumer.poll(Duration.ofSeconds(1));
                records.forEach(record -> System.out.println("read " + record.offset()));
                if (!records.isEmpty()) {
                    consumer.commitSync();
                }
            }
        }
    }
}

// A share group member that uses the Java client. Usage: QueueWorker BOOTSTRAP GROUP TOPIC COUNT
//
// Releases the value `bad` and accepts any other. Prints "OFFSET DELIVERIES AGE_MS POLLED" for each of COUNT deliveries.

import java.time.Duration;
import java.util.List;
import java.util.Map;

import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

public class QueueWorker {
    public static void main(String[] arguments) {
        Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "group.id", arguments[1], "share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(arguments[2]));
            int left = Integer.parseInt(arguments[3]);
            while (left > 0) {
                var records = consumer.poll(Duration.ofMillis(200));
                for (var record : records) {
                    long ageMs = System.currentTimeMillis() - record.timestamp();
                    System.out.println(record.offset() + " " + record.deliveryCount().orElseThrow() + " " + ageMs + " " + records.count());
                    consumer.acknowledge(record, record.value().equals("bad") ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
                }
                consumer.commitSync();
                left -= records.count();
            }
        }
    }
}

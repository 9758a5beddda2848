// Reads aged topics with the Java consumer. Usage: AgedReader BOOTSTRAP CONSUMER...      (see ../aged/programs.py)

import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class AgedReader {
    private static final long EARLIEST = -2;

    public static void main(String[] arguments) {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        Arrays.stream(arguments).skip(1).forEach(consumer -> new Thread(() -> read(arguments[0], consumer.split(","))).start());
    }

    private static void read(String bootstrap, String[] fields) {
        String name = fields[0];
        Map<TopicPartition, Long> offsets = new HashMap<>();
        Arrays.stream(fields).skip(2).map(start -> start.split(":"))
            .forEach(start -> offsets.put(new TopicPartition(start[0], 0), Long.valueOf(start[1])));
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "isolation.level", fields[1]);
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.assign(offsets.keySet());
        offsets.forEach((partition, offset) -> {
            if (offset == EARLIEST) {
                consumer.seekToBeginning(List.of(partition));
            } else {
                consumer.seek(partition, offset);
            }
        });
        while (true) {
            for (var record : consumer.poll(Duration.ofMillis(500))) {
                String value = record.value() == null ? "NULL" : record.value();
                System.out.println("record " + name + " " + record.topic() + " " + record.offset() + " " + record.key() + " " + value);
            }
            for (var partition : offsets.keySet()) {
                System.out.println("position " + name + " " + partition.topic() + " " + consumer.position(partition));
            }
        }
    }
}

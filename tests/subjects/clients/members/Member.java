// A consumer group member that uses the Java client. Usage: Member ASSIGNOR BOOTSTRAP GROUP TOPIC
//
// ASSIGNOR is a classic-protocol assignor, or "consumer" for the KIP-848 protocol with server-side assignment.
//
// Prints "assigned PARTITION..." whenever its assignment changes, and "read PARTITION OFFSET" for each processed record.
// Commits after each batch, when partitions are revoked, and when it leaves (SIGTERM).

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Properties;
import java.util.TreeSet;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Collectors;

import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;

public class Member {
    private static final TreeSet<Integer> OWNED = new TreeSet<>();
    private static volatile boolean isLeaving = false;
    private static KafkaConsumer<byte[], byte[]> consumer;

    private static final ConsumerRebalanceListener SHOW = new ConsumerRebalanceListener() {
        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            partitions.forEach(partition -> OWNED.add(partition.partition()));
            show();
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            commit();
            onPartitionsLost(partitions);
        }

        @Override
        public void onPartitionsLost(Collection<TopicPartition> partitions) {
            partitions.forEach(partition -> OWNED.remove(partition.partition()));
            show();
        }
    };

    private static void show() {
        String owned = OWNED.stream().map(String::valueOf).collect(Collectors.joining(" "));
        System.out.println("assigned " + owned);
    }

    // If the commit fails, the next one includes these offsets.
    private static void commit() {
        try {
            consumer.commitSync(Duration.ofSeconds(10));
        } catch (KafkaException e) {
            System.err.println(e);
        }
    }

    public static void main(String[] arguments) throws InterruptedException {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", arguments[1]);
        settings.put("group.id", arguments[2]);
        if (arguments[0].equals("consumer")) {
            settings.put("group.protocol", "consumer");
        } else {
            settings.put("partition.assignment.strategy", "org.apache.kafka.clients.consumer." + arguments[0]);
            settings.put("session.timeout.ms", "6000");
            settings.put("heartbeat.interval.ms", "500");
        }
        settings.put("key.deserializer", "org.apache.kafka.common.serialization.ByteArrayDeserializer");
        settings.put("value.deserializer", "org.apache.kafka.common.serialization.ByteArrayDeserializer");
        settings.put("enable.auto.commit", "false");
        settings.put("auto.offset.reset", "earliest");
        settings.put("max.poll.records", "20");
        settings.put("reconnect.backoff.max.ms", "500");
        consumer = new KafkaConsumer<>(settings);
        CountDownLatch hasLeft = new CountDownLatch(1);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            isLeaving = true;
            consumer.wakeup();
            try {
                hasLeft.await();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            Runtime.getRuntime().halt(0);
        }));
        consumer.subscribe(List.of(arguments[3]), SHOW);
        while (!isLeaving) {
            try {
                var records = consumer.poll(Duration.ofMillis(200));
                records.forEach(record -> System.out.println("read " + record.partition() + " " + record.offset()));
                if (!records.isEmpty()) {
                    commit();
                }
            } catch (WakeupException e) {
                // Shutdown was requested. The offsets are committed below.
            } catch (KafkaException e) {
                System.err.println(e);
            }
        }
        commit();
        consumer.close();
        hasLeft.countDown();
    }
}

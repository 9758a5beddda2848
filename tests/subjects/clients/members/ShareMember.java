// A share group member that uses the Java client. Usage: ShareMember BOOTSTRAP GROUP TOPIC
//
// Prints "got PARTITION OFFSET DELIVERIES" for each delivered record, and "done PARTITION OFFSET" once the broker has accepted its
// acknowledgement. Leaves on SIGTERM.

import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;

import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.WakeupException;

public class ShareMember {
    private static volatile boolean isLeaving = false;

    public static void main(String[] arguments) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("group.id", arguments[1]);
        settings.put("key.deserializer", "org.apache.kafka.common.serialization.ByteArrayDeserializer");
        settings.put("value.deserializer", "org.apache.kafka.common.serialization.ByteArrayDeserializer");
        settings.put("share.acknowledgement.mode", "explicit");
        settings.put("max.poll.records", "20");
        settings.put("reconnect.backoff.max.ms", "500");
        KafkaShareConsumer<byte[], byte[]> consumer = new KafkaShareConsumer<>(settings);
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
        consumer.setAcknowledgementCommitCallback((offsets, error) -> {
            if (error != null) {
                System.err.println(offsets + " " + error);
                return;
            }
            offsets.forEach((partition, done) ->
                done.forEach(offset -> System.out.println("done " + partition.partition() + " " + offset)));
        });
        consumer.subscribe(List.of(arguments[2]));
        while (!isLeaving) {
            try {
                var records = consumer.poll(Duration.ofMillis(200));
                records.forEach(record -> {
                    int deliveries = record.deliveryCount().orElse((short) 0);
                    System.out.println("got " + record.partition() + " " + record.offset() + " " + deliveries);
                    consumer.acknowledge(record, AcknowledgeType.ACCEPT);
                });
                consumer.commitSync();
            } catch (WakeupException e) {
                // Shutdown was requested.
            } catch (KafkaException | IllegalStateException e) {
                System.err.println(e);
            }
        }
        consumer.close();
        hasLeft.countDown();
    }
}

// The equivalent of ledger.py for the Java client. Usage: Ledger BOOTSTRAP TOPIC KEY=VALUE...
//
// Produces to partition 0 until its input ends, while brokers restart. Prints "OFFSET NUMBER" as soon as each record is
// acknowledged.

import java.io.IOException;
import java.util.Properties;
import java.util.concurrent.Semaphore;

import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

public class Ledger {
    private static final int OUTSTANDING_MAX = 500;
    private static volatile boolean isEnough = false;

    public static void main(String[] arguments) throws Exception {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("linger.ms", "5");
        settings.put("batch.size", "8000");
        settings.put("reconnect.backoff.max.ms", "200");
        settings.put("delivery.timeout.ms", "300000");
        settings.put("max.block.ms", "300000");
        settings.put("key.serializer", "org.apache.kafka.common.serialization.StringSerializer");
        settings.put("value.serializer", "org.apache.kafka.common.serialization.StringSerializer");
        for (int i = 2; i < arguments.length; i++) {
            String[] setting = arguments[i].split("=", 2);
            settings.put(setting[0], setting[1]);
        }
        Thread waiting = new Thread(Ledger::waitForEndOfInput);
        waiting.setDaemon(true);
        waiting.start();
        Semaphore room = new Semaphore(OUTSTANDING_MAX);
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(settings)) {
            for (int number = 0; !isEnough; number++) {
                int sent = number;
                room.acquire();
                // The number is at both ends of the value, so that a torn record is detected.
                String value = sent + ":" + "x".repeat(sent % 300) + ":" + sent;
                producer.send(new ProducerRecord<>(arguments[1], 0, null, value), (place, error) -> {
                    room.release();
                    if (error == null) {
                        System.out.println(place.offset() + " " + sent);
                    } else {
                        System.err.println("record " + sent + " was not acknowledged: " + error);
                    }
                });
                Thread.sleep(0, 500_000);
            }
        }
    }

    private static void waitForEndOfInput() {
        try {
            while (System.in.read() >= 0) {
                continue;
            }
        } catch (IOException error) {
            System.err.println(error);
        }
        isEnough = true;
    }
}

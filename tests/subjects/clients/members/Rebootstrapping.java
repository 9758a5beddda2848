// A producer that keeps running while the cluster at its address is replaced. Usage: Rebootstrapping HOST:PORT
//
// Sends a record and prints "first". After a line on standard input, sends another and prints "second". Also logs to
// standard output.

import java.util.Map;

import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class Rebootstrapping {
    public static void main(String[] arguments) throws Exception {
        System.setErr(System.out); // before anything is logged
        // The new cluster does not know this producer's sequence numbers. During the reconnect backoff, a client that knows no
        // other broker would rebootstrap on its own.
        Map<String, Object> config = Map.of(
            "bootstrap.servers", arguments[0], "enable.idempotence", false, "reconnect.backoff.ms", 0, "reconnect.backoff.max.ms", 0);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("moving", "one")).get();
            System.out.println("first");
            System.in.read();
            producer.send(new ProducerRecord<>("moving", "two")).get();
            System.out.println("second");
        }
    }
}

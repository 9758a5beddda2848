package neighbours;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.context.EmbeddedKafka;
import ottla.junit.EmbeddedOttla;

/** One Spring Boot test, whose subclasses differ only in the annotation that provides the broker. */
@SpringBootTest(classes = RoundTrip.App.class, properties = "spring.kafka.consumer.auto-offset-reset=earliest")
abstract class RoundTrip {
    @SpringBootConfiguration
    @EnableAutoConfiguration
    static class App {
        final BlockingQueue<String> received = new LinkedBlockingQueue<>();

        @KafkaListener(id = "test", topics = "orders")
        void listen(String value) {
            received.add(value);
        }
    }

    @Test
    void theListenerReceivesARecord(@Autowired KafkaTemplate<String, String> template, @Autowired App app) throws Exception {
        template.send("orders", "hello").get();
        assertEquals("hello", app.received.poll(2, TimeUnit.MINUTES));
    }

    @EmbeddedKafka(topics = "orders", partitions = 3)
    static class WithKafka extends RoundTrip {
    }

    @EmbeddedOttla(topics = "orders", partitions = 3)
    static class WithOttla extends RoundTrip {
    }
}

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.Socket;
import java.net.URI;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import ottla.junit.EmbeddedOttla;
import ottla.junit.OttlaBroker;

/** The extension without Spring on the class path. */
@EmbeddedOttla(topics = {"orders", "payments:1"}, partitions = 3)
class PlainTest {
    private final OttlaBroker broker;

    PlainTest(OttlaBroker broker) {
        this.broker = broker;
    }

    private static long brokerCount() {
        return ProcessHandle.current().children().count();
    }

    @Test
    void theTopicsExist() throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", broker.bootstrapServers());
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            assertEquals(3, producer.partitionsFor("orders").size());
            assertEquals(1, producer.partitionsFor("payments").size());
            assertEquals(0, producer.send(new ProducerRecord<>("orders", "hello")).get().offset());
        }
        assertTrue(broker.registryUrl().startsWith("http://127.0.0.1:"));
        assertTrue(broker.restUrl().startsWith("http://127.0.0.1:"));
    }

    @Test
    void aFailedStartHasTheBrokersError() {
        var error = assertThrows(IllegalStateException.class, () -> OttlaBroker.start(List.of(), List.of("num.partitions=many")));
        assertTrue(error.getMessage().contains("num.partitions = many"), error.getMessage());
    }

    @Test
    void aMissingProgramSaysHowToNameIt() {
        System.setProperty("ottla.bin", "./missing");
        try {
            var error = assertThrows(IllegalStateException.class, () -> OttlaBroker.start(List.of(), List.of()));
            assertTrue(error.getMessage().matches(".*'./missing'.*PATH.*OTTLA_BIN.*"), error.getMessage());
        } finally {
            System.clearProperty("ottla.bin");
        }
    }

    @AfterAll
    static void onlyTheOuterBrokerOutlivesTheNestedClasses(OttlaBroker outer) throws Exception {
        assertEquals(1, brokerCount());
        URI address = URI.create("kafka://" + outer.bootstrapServers());
        new Socket(address.getHost(), address.getPort()).close();
    }

    @Nested
    class WithoutAnnotation {
        @Test
        void sharesTheOuterBroker(OttlaBroker inner) {
            assertSame(broker, inner);
        }
    }

    @Nested
    @EmbeddedOttla(brokerProperties = "ottla.registry.listener=none")
    class WithAnnotation {
        @Test
        void hasItsOwnBroker(OttlaBroker inner) {
            assertNotSame(broker, inner);
            assertNull(inner.registryUrl());
        }
    }
}

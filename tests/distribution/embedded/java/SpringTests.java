import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.ApplicationContext;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.ContextHierarchy;
import org.springframework.test.context.TestContextManager;
import org.springframework.test.context.junit.jupiter.SpringExtension;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;
import ottla.junit.EmbeddedOttla;
import ottla.junit.OttlaBroker;

/** The extension with Spring's context cache. run.sh runs these classes in parallel. */
final class SpringTests {
    /** The address that each group of classes with equal annotations has seen. */
    private static final Map<String, String> ADDRESSES = new ConcurrentHashMap<>();

    private SpringTests() {
    }

    private static boolean accepts(String address) {
        URI uri = URI.create("kafka://" + address);
        try (Socket socket = new Socket(uri.getHost(), uri.getPort())) {
            return socket.isConnected();
        } catch (IOException error) {
            return false;
        }
    }

    private static synchronized void checkSharedOnlyWithin(String group, String address) {
        assertTrue(accepts(address));
        ADDRESSES.putIfAbsent(group, address);
        ADDRESSES.forEach((other, seen) -> assertEquals(other.equals(group), seen.equals(address), ADDRESSES.toString()));
    }

    /** Stands in for an application's Kafka client. */
    static class Client implements DisposableBean {
        @Value("${spring.embedded.kafka.brokers}")
        String address;
        boolean brokerOutlivedIt;

        @Override
        public void destroy() {
            brokerOutlivedIt = accepts(address);
        }
    }

    static class ChildClient extends Client {
    }

    @SpringJUnitConfig(Client.class)
    @EmbeddedOttla(topics = "orders")
    static class First {
        @Value("${spring.kafka.bootstrap-servers}")
        String address;

        @Test
        void thePropertiesAndParametersNameOneBroker(
                OttlaBroker resolved, @Autowired OttlaBroker autowired, @Value("${ottla.registry.url}") String registry) {
            checkSharedOnlyWithin("orders", address);
            assertSame(resolved, autowired);
            assertEquals(resolved.bootstrapServers(), address);
            assertEquals(resolved.registryUrl(), registry);
            assertNull(System.getProperty("spring.kafka.bootstrap-servers"));
        }

        @Nested
        class Inner {
            @Test
            void sharesTheOuterBroker(OttlaBroker broker) {
                checkSharedOnlyWithin("orders", broker.bootstrapServers());
            }
        }
    }

    @SpringJUnitConfig(Client.class)
    @EmbeddedOttla(topics = "orders")
    static class Same {
        @Test
        void anEqualAnnotationSharesTheCachedContext(@Autowired Client client) {
            checkSharedOnlyWithin("orders", client.address);
        }
    }

    @SpringJUnitConfig(Client.class)
    @EmbeddedOttla(topics = "payments", bootstrapServersProperty = "app.brokers")
    static class Other {
        @Test
        void anotherAnnotationHasAnotherBroker(@Value("${app.brokers}") String address) {
            checkSharedOnlyWithin("payments", address);
        }
    }

    @ExtendWith(SpringExtension.class)
    @ContextHierarchy({@ContextConfiguration(classes = Client.class), @ContextConfiguration(classes = ChildClient.class)})
    @EmbeddedOttla(topics = "dirty")
    static class Dirty {
        @Test
        void aHierarchyHasOneBrokerWhichStopsAfterItsClients(ApplicationContext context) {
            Client child = context.getBean(ChildClient.class);
            Client parent = context.getParent().getBean(Client.class);
            assertEquals(parent.address, child.address);
            assertTrue(isRunning("dirty"));
            new TestContextManager(Dirty.class).getTestContext().markApplicationContextDirty(DirtiesContext.HierarchyMode.EXHAUSTIVE);
            assertTrue(child.brokerOutlivedIt && parent.brokerOutlivedIt);
            assertFalse(isRunning("dirty"));
        }

        private static boolean isRunning(String topic) {
            return ProcessHandle.current().children().anyMatch(child -> child.info().commandLine().orElse("").contains("--topic=" + topic));
        }
    }
}

package ottla.kafkatests;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.CreateTopicsResult;

/**
 * An admin client whose createTopics returns only after the response, for tests that close the client without waiting for it.
 * Kafka's client drops a call that is queued just after its I/O thread has drained the queue and before that thread sees the close.
 */
public final class AwaitingAdmin implements InvocationHandler {
    private static final String TESTS = "org.apache.kafka.tools.GetOffsetShellTest\t";
    private final Admin admin;

    private AwaitingAdmin(Admin admin) {
        this.admin = admin;
    }

    /** Wraps the client only for the tests that need it, because others cast it to KafkaAdminClient. */
    public static Admin wrapIfNeeded(Admin admin) {
        if (!RunTests.currentTest().startsWith(TESTS)) return admin;
        return (Admin) Proxy.newProxyInstance(Admin.class.getClassLoader(), new Class<?>[] {Admin.class}, new AwaitingAdmin(admin));
    }

    @Override
    public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        Object result;
        try {
            result = method.invoke(admin, arguments);
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
        if (result instanceof CreateTopicsResult created) {
            for (var topic : created.values().entrySet()) {
                try {
                    topic.getValue().get();
                } catch (ExecutionException e) {
                    // Not thrown: the tests also ask for a topic without partitions.
                    System.err.println("failed to create topic " + topic.getKey() + ": " + e.getCause());
                }
            }
        }
        return result;
    }
}

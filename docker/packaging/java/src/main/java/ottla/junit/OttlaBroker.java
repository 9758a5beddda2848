package ottla.junit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.io.BufferedReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A running {@code ottla serve --ephemeral}. It stops and deletes its data when it is closed, or when the JVM dies.
 *
 * <p>The program is the system property {@code ottla.bin}, or else the environment variable {@code OTTLA_BIN}, or else
 * {@code ottla} on the {@code PATH}. Its warnings and errors go to {@link System#err}.
 */
public final class OttlaBroker implements AutoCloseable {
    private static final long TIMEOUT_SECONDS = 60;
    /** Characters from the end of the log that the message of a failed start includes. */
    private static final int LOG_TAIL_LENGTH = 8192;

    private final Process process;
    /** The JSON line with the addresses. */
    private final String ready;

    private OttlaBroker(Process process, String ready) {
        this.process = process;
        this.ready = ready;
    }

    /**
     * Starts a broker, and returns once clients can use it.
     *
     * @param topics topics to create, each as {@code NAME} or {@code NAME:PARTITIONS}
     * @param properties broker settings, each as {@code KEY=VALUE}
     * @return the broker, which the caller must close
     * @throws IllegalStateException if it fails to start; the message includes the broker's own
     */
    public static OttlaBroker start(List<String> topics, List<String> properties) {
        String program = System.getProperty("ottla.bin", System.getenv().getOrDefault("OTTLA_BIN", "ottla"));
        List<String> command = new ArrayList<>(List.of(program, "serve", "--ephemeral", "--stop-with-stdin"));
        topics.forEach(topic -> command.add("--topic=" + topic));
        properties.forEach(property -> command.add("--override=" + property));
        try {
            return awaitReady(program, new ProcessBuilder(command).start());
        } catch (IOException error) {
            throw new IllegalStateException("failed to run '" + program + "': put ottla on the PATH, or set the system property "
                    + "ottla.bin or the environment variable OTTLA_BIN to its path", error);
        }
    }

    static OttlaBroker start(EmbeddedOttla settings) {
        List<String> properties = new ArrayList<>(List.of("num.partitions=" + settings.partitions()));
        properties.addAll(List.of(settings.brokerProperties()));
        return start(List.of(settings.topics()), properties);
    }

    private static OttlaBroker awaitReady(String program, Process process) {
        Future<String> log = inBackground(() -> forwardLog(process));
        Future<String> firstLine = inBackground(() -> process.inputReader(UTF_8).readLine());
        String failed = "failed to start '" + program + "': ";
        try {
            String ready = firstLine.get(TIMEOUT_SECONDS, SECONDS);
            if (ready != null && ready.startsWith("{")) {
                return new OttlaBroker(process, ready);
            }
            stop(process);
            throw new IllegalStateException(failed + "it printed no addresses\n" + log.get(TIMEOUT_SECONDS, SECONDS));
        } catch (ExecutionException | TimeoutException | InterruptedException error) {
            process.destroy();
            if (error instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            throw new IllegalStateException(failed + error, error);
        }
    }

    /** Copies the broker's log to {@code System.err} until the broker exits, and returns its end. */
    private static String forwardLog(Process process) throws IOException {
        StringBuilder tail = new StringBuilder();
        try (BufferedReader log = process.errorReader(UTF_8)) {
            for (String line = log.readLine(); line != null; line = log.readLine()) {
                System.err.println("ottla: " + line);
                tail.append(line).append('\n').delete(0, Math.max(0, tail.length() - LOG_TAIL_LENGTH));
            }
        }
        return tail.toString();
    }

    private static Future<String> inBackground(Callable<String> work) {
        FutureTask<String> task = new FutureTask<>(work);
        Thread thread = new Thread(task, "ottla-output");
        thread.setDaemon(true);
        thread.start();
        return task;
    }

    /**
     * Returns the address for a client's {@code bootstrap.servers}.
     *
     * @return {@code HOST:PORT}
     */
    public String bootstrapServers() {
        return field("kafka");
    }

    /**
     * Returns the address of the schema registry.
     *
     * @return a URL, or null if {@code ottla.registry.listener} is {@code none}
     */
    public String registryUrl() {
        return field("registry");
    }

    /**
     * Returns the address of the HTTP API for records and jobs.
     *
     * @return a URL, or null if {@code ottla.rest.listener} is {@code none}
     */
    public String restUrl() {
        return field("rest");
    }

    /**
     * Returns the address of the web console, for inspecting topics at a breakpoint.
     *
     * @return a URL, or null if {@code ottla.console.listener} is {@code none}
     */
    public String consoleUrl() {
        return field("console");
    }

    /** Reads an address from the JSON line. Addresses contain no escapes, so this needs no JSON library. */
    private String field(String name) {
        Matcher matcher = Pattern.compile("\"" + name + "\":\"([^\"]*)\"").matcher(ready);
        return matcher.find() ? matcher.group(1) : null;
    }

    /** Stops the broker and deletes its data. Does nothing if it has stopped already. */
    @Override
    public void close() {
        stop(process);
    }

    private static void stop(Process process) {
        // Sends SIGTERM. `Process.destroy` would also close the log before its last lines are read.
        process.toHandle().destroy();
        try {
            if (!process.waitFor(TIMEOUT_SECONDS, SECONDS)) {
                process.destroyForcibly();
            }
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
        }
    }
}

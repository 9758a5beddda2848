import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import kafka.server.KafkaConfig;
import org.apache.kafka.storage.internals.log.LogConfig;

/**
 * Asks Apache Kafka's own classes which settings it takes. Each line of the input is a kind and settings, separated by tabs:
 * start (the settings of a node), broker and default (set at run time, for one broker or all), topic. Each line of the output is
 * "ok", or "no" and what Kafka says.
 */
public class ConfigRules {
    /** What a node that is both broker and controller must say; a line may say something else. */
    static final Map<String, String> NODE = Map.of(
        "process.roles", "broker,controller", "node.id", "1", "controller.listener.names", "CONTROLLER",
        "listeners", "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093", "controller.quorum.voters", "1@localhost:9093");

    public static void main(String[] arguments) throws IOException {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        for (String line; (line = in.readLine()) != null;) {
            String[] parts = line.split("\t", -1);
            Map<String, String> settings = new LinkedHashMap<>();
            for (int i = 1; i < parts.length; i++) {
                int end = parts[i].indexOf('=');
                settings.put(parts[i].substring(0, end), parts[i].substring(end + 1));
            }
            out.println(answer(parts[0], settings));
        }
        out.flush();
    }

    static String answer(String kind, Map<String, String> settings) {
        try {
            Map<String, String> node = new HashMap<>(NODE);
            Properties changes = new Properties();
            changes.putAll(settings);
            switch (kind) {
                case "start" -> {
                    node.putAll(settings);
                    new KafkaConfig(node, false);
                }
                case "topic" -> LogConfig.validate(new HashMap<>(settings));
                default -> {
                    var dynamic = new KafkaConfig(node, false).dynamicConfig();
                    dynamic.initialize(scala.Option.empty());
                    dynamic.validate(changes, kind.equals("broker"));
                }
            }
            return "ok";
        } catch (Exception refusal) {
            return "no\t" + String.valueOf(refusal.getMessage()).replaceAll("\\s+", " ");
        }
    }
}

import java.io.*;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.util.*;
import kafka.docker.KafkaDockerWrapper$;
import org.apache.kafka.common.utils.Utils;

/**
 * Asks the set-up class of Apache Kafka's image which settings a variable yields. Each line of the input is NAME=VALUE. Each line of the
 * output has the settings as key=value, sorted and separated by tabs, or "no". Control characters are written as %XX.
 */
public class ImageVariables {
    public static void main(String[] arguments) throws IOException {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        Path dir = Files.createTempDirectory("image-variables");
        for (String line; (line = in.readLine()) != null;) {
            String[] variable = line.split("=", 2);
            var environment = new scala.collection.immutable.Map.Map1<>(variable[0], URLDecoder.decode(variable[1], StandardCharsets.UTF_8));
            Path none = dir.resolve("none");
            KafkaDockerWrapper$.MODULE$.prepareServerConfigs(none, none, dir, environment);
            out.println(settings(dir.resolve("server.properties")));
        }
        out.flush();
        Utils.delete(dir.toFile());
    }

    static String settings(Path file) throws IOException {
        try {
            var settings = new ArrayList<String>();
            Utils.loadProps(file.toString()).forEach((key, value) -> settings.add(encode(key + "=" + value)));
            Collections.sort(settings);
            return String.join("\t", settings);
        } catch (IllegalArgumentException malformed) {
            return "no";
        }
    }

    static String encode(String text) {
        var encoded = new StringBuilder();
        text.chars().forEach(c -> encoded.append(c < ' ' ? "%%%02X".formatted(c) : Character.toString(c)));
        return encoded.toString();
    }
}

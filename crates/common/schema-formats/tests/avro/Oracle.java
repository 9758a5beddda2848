import java.io.*;
import java.nio.charset.StandardCharsets;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/**
 * Runs Apache Avro's compatibility check for src/avro/tests/oracle.rs. Each input line has two schemas. Each output line has two
 * verdicts (y or n: whether the first reads the second, and the reverse) and both schemas as Avro prints them. Tabs separate the parts.
 */
public class Oracle {
    public static void main(String[] arguments) throws IOException {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        for (String line; (line = in.readLine()) != null;) {
            String[] texts = line.split("\t");
            Schema first = new Schema.Parser().parse(texts[0]);
            Schema second = new Schema.Parser().parse(texts[1]);
            out.println(verdict(first, second) + verdict(second, first) + "\t" + first + "\t" + second);
        }
        out.flush();
    }

    static String verdict(Schema reader, Schema writer) {
        var result = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer);
        return result.getType() == SchemaCompatibility.SchemaCompatibilityType.COMPATIBLE ? "y" : "n";
    }
}

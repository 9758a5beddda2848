import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.stream.*;
import org.apache.kafka.coordinator.share.PersisterStateBatchCombiner;
import org.apache.kafka.server.share.persister.PersisterStateBatch;

/**
 * Asks Apache Kafka's own class how it merges what is known of the records of a share group. The format of a line is described where
 * the answers are kept, in share/tests/batches.rs.
 */
public class ShareStateBatches {
    public static void main(String[] arguments) throws IOException {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = in.readLine()) != null;) {
            String[] parts = line.split("\t");
            List<PersisterStateBatch> batches = Arrays.stream(parts[1].split(" ")).map(ShareStateBatches::batch).toList();
            var combiner = new PersisterStateBatchCombiner(List.of(), batches, Long.parseLong(parts[0]));
            System.out.println(combiner.combineStateBatches().stream()
                .map(b -> b.firstOffset() + "-" + b.lastOffset() + ":" + b.deliveryState() + ":" + b.deliveryCount())
                .collect(Collectors.joining(" ")));
        }
    }

    static PersisterStateBatch batch(String text) {
        String[] numbers = text.split("[-:]");
        return new PersisterStateBatch(Long.parseLong(numbers[0]), Long.parseLong(numbers[1]), Byte.parseByte(numbers[2]), Short.parseShort(numbers[3]));
    }
}

import java.io.*;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import org.apache.kafka.coordinator.share.ShareCoordinatorRecordSerde;
import org.apache.kafka.coordinator.share.ShareGroupOffset;
import org.apache.kafka.coordinator.share.generated.ShareSnapshotValue;
import org.apache.kafka.coordinator.share.generated.ShareUpdateValue;

/**
 * Reads records of __share_group_state as Apache Kafka's coordinator does when it loads them. The format of a line is described where
 * the answers are kept, in share/tests/failed.rs.
 */
public class ShareStateRecords {
    public static void main(String[] arguments) throws IOException {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = in.readLine()) != null;) {
            String[] parts = line.split("\t");
            var value = new ShareCoordinatorRecordSerde().deserialize(bytes(parts[0]), bytes(parts[1])).value().message();
            var state = value instanceof ShareSnapshotValue snapshot
                ? ShareGroupOffset.fromRecord(snapshot)
                : ShareGroupOffset.fromRecord((ShareUpdateValue) value);
            var text = new StringBuilder(value instanceof ShareSnapshotValue ? "snapshot " : "update ").append(state.startOffset());
            for (var batch : state.stateBatches()) {
                text.append(" " + batch.firstOffset() + "-" + batch.lastOffset() + ":" + batch.deliveryState() + ":" + batch.deliveryCount());
            }
            System.out.println(text);
        }
    }

    static ByteBuffer bytes(String hex) {
        return ByteBuffer.wrap(HexFormat.of().parseHex(hex));
    }
}

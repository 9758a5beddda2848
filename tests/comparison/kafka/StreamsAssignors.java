import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.stream.*;
import org.apache.kafka.coordinator.group.api.streams.assignor.*;
import org.apache.kafka.coordinator.group.streams.assignor.*;

/**
 * Asks Apache Kafka's own assignor of streams groups. Each line of the input is a number of standby copies, subtopologies and members,
 * separated by tabs; each line of the output says what each member gets. The format is described where the answers are kept, in
 * as_kafka.rs. Kafka goes through members in the order of its hash maps.
 */
public class StreamsAssignors {
    record Topology(SortedMap<String, String> sizes) implements TopologyDescriber {
        public List<String> subtopologies() { return List.copyOf(sizes.keySet()); }
        public int maxNumInputPartitions(String id) { return Integer.parseInt(sizes.get(id).replace("s", "")); }
        public boolean isStateful(String id) { return sizes.get(id).endsWith("s"); }
    }

    public static void main(String[] arguments) throws IOException {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        for (String line; (line = in.readLine()) != null;) {
            String[] parts = line.split("\t", -1);
            SortedMap<String, String> sizes = new TreeMap<>();
            for (String subtopology : parts[1].split(" ")) {
                String[] halves = subtopology.split(":");
                sizes.put(halves[0], halves[1]);
            }
            Map<String, MemberMetadataAndStateImpl> members = new HashMap<>();
            for (String member : Arrays.asList(parts).subList(2, parts.length)) {
                String[] fields = member.split(" ");
                members.put(fields[0], new MemberMetadataAndStateImpl(Optional.empty(), Optional.empty(), fields[1], Map.of(),
                    tasks(fields[2]), tasks(fields[3]), Map.of(), offsets(fields[4]), Map.of()));
            }
            var configs = new AssignmentConfigsImpl(Integer.parseInt(parts[0]), List.of());
            var assigned = new StickyTaskAssignor().assign(new GroupSpecImpl(members, configs), new Topology(sizes)).members();
            out.println(members.keySet().stream().sorted()
                .map(id -> id + " " + shown(assigned.get(id).activeTasks()) + " " + shown(assigned.get(id).standbyTasks()))
                .collect(Collectors.joining("\t")));
        }
        out.flush();
    }

    static Stream<String[]> bySubtopology(String text) {
        return text.equals("-") ? Stream.empty() : Arrays.stream(text.split(";")).map(of -> of.split(":"));
    }

    static Map<String, Set<Integer>> tasks(String text) {
        return bySubtopology(text).collect(Collectors.toMap(halves -> halves[0],
            halves -> Arrays.stream(halves[1].split(",")).map(Integer::valueOf).collect(Collectors.toSet())));
    }

    static Map<String, Map<Integer, Long>> offsets(String text) {
        return bySubtopology(text).collect(Collectors.toMap(halves -> halves[0],
            halves -> Arrays.stream(halves[1].split(",")).map(pair -> pair.split("="))
                .collect(Collectors.toMap(pair -> Integer.valueOf(pair[0]), pair -> Long.valueOf(pair[1])))));
    }

    static String shown(Map<String, Set<Integer>> tasks) {
        String shown = new TreeMap<>(tasks).entrySet().stream()
            .map(of -> of.getKey() + ":" + of.getValue().stream().sorted().map(String::valueOf).collect(Collectors.joining(",")))
            .collect(Collectors.joining(";"));
        return shown.isEmpty() ? "-" : shown;
    }
}

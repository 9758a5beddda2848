import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.stream.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.group.api.assignor.*;
import org.apache.kafka.coordinator.group.assignor.*;

/**
 * Asks Apache Kafka's own assignors of consumer and share groups. Each line of the input is an assignor, topics and members, separated by tabs;
 * each line of the output says what each member gets. The format is described where the answers are kept, in as_kafka.rs.
 * Kafka goes through members in the order of the line.
 */
public class Assignors {
    record Member(Optional<String> rackId, Optional<String> instanceId, Set<Uuid> subscribedTopicIds, Map<Uuid, Set<Integer>> has)
        implements MemberSubscription { }

    record Group(Map<String, Member> members) implements GroupSpec {
        public Collection<String> memberIds() { return members.keySet(); }
        public SubscriptionType subscriptionType() {
            long subscriptions = members.values().stream().map(Member::subscribedTopicIds).distinct().count();
            return subscriptions == 1 ? SubscriptionType.HOMOGENEOUS : SubscriptionType.HETEROGENEOUS;
        }
        public boolean isPartitionAssigned(Uuid topic, int partition) {
            return members.values().stream().anyMatch(member -> member.has.getOrDefault(topic, Set.of()).contains(partition));
        }
        public boolean isPartitionAssignable(Uuid topic, int partition) { return true; }
        public MemberSubscription memberSubscription(String member) { return members.get(member); }
        public MemberAssignment memberAssignment(String member) { return () -> members.get(member).has; }
    }

    record Topics(Map<Uuid, Integer> sizes) implements SubscribedTopicDescriber {
        public int numPartitions(Uuid topic) { return sizes.getOrDefault(topic, -1); }
        public Set<String> racksForPartition(Uuid topic, int partition) { return Set.of(); }
    }

    public static void main(String[] arguments) throws IOException {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        for (String line; (line = in.readLine()) != null;) {
            String[] parts = line.split("\t", -1);
            Map<Uuid, Integer> sizes = new HashMap<>();
            for (String topic : parts[1].split(" ")) {
                String[] halves = topic.split(":");
                sizes.put(id(halves[0]), Integer.valueOf(halves[1]));
            }
            Map<String, Member> members = new LinkedHashMap<>();
            for (String member : Arrays.asList(parts).subList(2, parts.length)) {
                String[] fields = member.split(" ");
                String[] names = fields[0].split("@");
                Optional<String> instance = names.length > 1 ? Optional.of(names[1]) : Optional.empty();
                Set<Uuid> topics = list(fields[1], ",").map(Assignors::id).collect(Collectors.toCollection(TreeSet::new));
                members.put(names[0], new Member(Optional.empty(), instance, topics, partitions(fields[2])));
            }
            PartitionAssignor assignor = switch (parts[0]) {
                case "range" -> new RangeAssignor();
                case "simple" -> new SimpleAssignor();
                default -> new UniformAssignor();
            };
            var assigned = assignor.assign(new Group(members), new Topics(sizes)).members();
            out.println(members.keySet().stream().sorted()
                .map(member -> member + " " + shown(assigned.containsKey(member) ? assigned.get(member).partitions() : Map.of()))
                .collect(Collectors.joining("\t")));
        }
        out.flush();
    }

    /**
     * Small ids: a hash set has them in their order. Those that `simple` is asked about are such that a hash map has partitions in
     * their order too.
     */
    static Uuid id(String number) { return new Uuid(0, Long.parseLong(number)); }

    static Stream<String> list(String text, String separator) {
        return text.equals("-") ? Stream.empty() : Arrays.stream(text.split(separator));
    }

    /** Kafka's assignors insist on this class of maps. */
    static Map<Uuid, Set<Integer>> partitions(String text) {
        Map<Uuid, Set<Integer>> partitions = new TreeMap<>();
        list(text, ";").map(topic -> topic.split(":")).forEach(halves -> partitions.put(
            id(halves[0]), list(halves[1], ",").map(Integer::valueOf).collect(Collectors.toCollection(TreeSet::new))));
        return Collections.unmodifiableMap(partitions);
    }

    static String shown(Map<Uuid, Set<Integer>> partitions) {
        String shown = new TreeMap<>(partitions).entrySet().stream().filter(topic -> !topic.getValue().isEmpty())
            .map(topic -> topic.getKey().getLeastSignificantBits() + ":"
                + topic.getValue().stream().sorted().map(String::valueOf).collect(Collectors.joining(",")))
            .collect(Collectors.joining(";"));
        return shown.isEmpty() ? "-" : shown;
    }
}

// Sends the requests of kafka_exporter and Burrow, with the library that both use, and prints the results under kafka_exporter's names:
// metadata, each partition's start and end offsets, and the members and committed offsets of each broker's groups.
package main

import (
	"fmt"
	"os"

	"github.com/IBM/sarama"
)

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func main() {
	config := sarama.NewConfig()
	// The default of kafka_exporter.
	config.Version = sarama.V2_0_0_0
	client, err := sarama.NewClient([]string{os.Args[1]}, config)
	check(err)
	defer client.Close()
	fmt.Printf("kafka_brokers %d\n", len(client.Brokers()))
	next := map[string]map[int32]int64{}
	topics, err := client.Topics()
	check(err)
	for _, topic := range topics {
		partitions, err := client.Partitions(topic)
		check(err)
		fmt.Printf("kafka_topic_partitions{topic=%q} %d\n", topic, len(partitions))
		next[topic] = map[int32]int64{}
		for _, partition := range partitions {
			tell := func(name string, value any) {
				fmt.Printf("kafka_topic_partition_%s{topic=%q,partition=\"%d\"} %v\n", name, topic, partition, value)
			}
			leader, err := client.Leader(topic, partition)
			check(err)
			tell("leader", leader.ID())
			newest, err := client.GetOffset(topic, partition, sarama.OffsetNewest)
			check(err)
			tell("current_offset", newest)
			next[topic][partition] = newest
			oldest, err := client.GetOffset(topic, partition, sarama.OffsetOldest)
			check(err)
			tell("oldest_offset", oldest)
			replicas, err := client.Replicas(topic, partition)
			check(err)
			tell("replicas", len(replicas))
			inSync, err := client.InSyncReplicas(topic, partition)
			check(err)
			tell("in_sync_replica", len(inSync))
		}
	}
	for _, broker := range client.Brokers() {
		groups(client, broker, next)
	}
}

func groups(client sarama.Client, broker *sarama.Broker, next map[string]map[int32]int64) {
	if err := broker.Open(client.Config()); err != nil && err != sarama.ErrAlreadyConnected {
		check(err)
	}
	listed, err := broker.ListGroups(&sarama.ListGroupsRequest{})
	check(err)
	names := []string{}
	for name := range listed.Groups {
		names = append(names, name)
	}
	described, err := broker.DescribeGroups(&sarama.DescribeGroupsRequest{Groups: names})
	check(err)
	for _, group := range described.Groups {
		fmt.Printf("kafka_consumergroup_members{consumergroup=%q} %d\n", group.GroupId, len(group.Members))
		request := sarama.OffsetFetchRequest{ConsumerGroup: group.GroupId, Version: 1}
		for topic, partitions := range next {
			for partition := range partitions {
				request.AddPartition(topic, partition)
			}
		}
		fetched, err := broker.FetchOffset(&request)
		check(err)
		for topic, partitions := range fetched.Blocks {
			for partition, block := range partitions {
				if block.Offset < 0 {
					continue
				}
				labels := fmt.Sprintf("{consumergroup=%q,topic=%q,partition=\"%d\"}", group.GroupId, topic, partition)
				fmt.Printf("kafka_consumergroup_current_offset%s %d\n", labels, block.Offset)
				fmt.Printf("kafka_consumergroup_lag%s %d\n", labels, next[topic][partition]-block.Offset)
			}
		}
	}
}

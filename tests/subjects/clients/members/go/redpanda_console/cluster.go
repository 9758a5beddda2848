package main

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

func (c *console) overview() {
	request := kmsg.NewPtrApiVersionsRequest()
	request.ClientSoftwareName, request.ClientSoftwareVersion = "RPConsole", "3"
	versions := kversion.FromApiVersionsResponse(must(request.RequestWith(c.ctx, c.client)))
	say("Apache Kafka %s", versions.VersionGuess())
	// Console hides a page if one of these APIs is missing.
	for _, needed := range []kmsg.Request{
		&kmsg.DescribeConfigsRequest{}, &kmsg.DescribeGroupsRequest{}, &kmsg.ListGroupsRequest{}, &kmsg.DeleteRecordsRequest{},
		&kmsg.OffsetCommitRequest{}, &kmsg.DeleteGroupsRequest{}, &kmsg.OffsetDeleteRequest{}, &kmsg.ListPartitionReassignmentsRequest{},
		&kmsg.IncrementalAlterConfigsRequest{}, &kmsg.AlterPartitionAssignmentsRequest{}, &kmsg.DescribeClientQuotasRequest{},
		&kmsg.DescribeUserSCRAMCredentialsRequest{}, &kmsg.AlterUserSCRAMCredentialsRequest{},
	} {
		if _, isServed := versions.LookupMaxKeyVersion(needed.Key()); !isServed {
			say("there is no %s", kmsg.NameForKey(needed.Key()))
		}
	}
	metadata := must(c.admin.Metadata(c.ctx))
	say("%d brokers, the controller among them: %v", len(metadata.Brokers), slices.Contains(metadata.Brokers.NodeIDs(), metadata.Controller))
	for _, dir := range must(c.admin.DescribeAllLogDirs(c.ctx, nil)).Sorted() {
		say("broker %d has a log directory: %s", dir.Broker, name(dir.Err))
	}
	c.brokerSettings(metadata.Brokers[0].NodeID)
}

// Console shows hundreds of keys. These do not depend on the machine.
func (c *console) brokerSettings(broker int32) {
	shown := []string{
		"authorizer.class.name", "auto.create.topics.enable", "compression.type", "delete.topic.enable", "leader.replication.throttled.rate",
		"log.retention.hours", "log.retention.ms", "message.max.bytes", "min.insync.replicas", "num.partitions", "ssl.key.password", "super.users",
	}
	found := c.describe(kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(broker)))
	say("broker %d has settings: %s", broker, errorText(found.ErrorCode, found.ErrorMessage))
	sayConfigs(found.Configs, func(config string) bool { return slices.Contains(shown, config) })
}

func (c *console) describe(kind kmsg.ConfigResourceType, name string) kmsg.DescribeConfigsResponseResource {
	resource := kmsg.NewDescribeConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kind, name
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.IncludeSynonyms, request.IncludeDocumentation = true, true
	request.Resources = append(request.Resources, resource)
	return must(request.RequestWith(c.ctx, c.client)).Resources[0]
}

func sayConfigs(configs []kmsg.DescribeConfigsResponseResourceConfig, isShown func(string) bool) {
	slices.SortFunc(configs, func(a, b kmsg.DescribeConfigsResponseResourceConfig) int {
		if a.Name < b.Name {
			return -1
		}
		return 1
	})
	for _, config := range configs {
		if !isShown(config.Name) {
			continue
		}
		more := ""
		if config.ReadOnly {
			more += ", read-only"
		}
		if config.IsSensitive {
			more += ", sensitive"
		}
		if config.Documentation == nil {
			more += ", without a description"
		}
		for _, synonym := range config.ConfigSynonyms {
			more += "; " + synonym.Name + "=" + text(synonym.Value) + " " + synonym.Source.String()
		}
		say("  %s=%s %s %s%s", config.Name, text(config.Value), config.Source, config.ConfigType, more)
	}
}

// Includes the throttles that Console sets before a reassignment and removes afterwards.
func (c *console) reassignments() {
	c.create("moved", 0, [][]int32{{1, 2}}, nil)
	throttle := []change{{"leader.replication.throttled.rate", set, "50000000"}, {"follower.replication.throttled.rate", set, "50000000"}}
	for _, broker := range []string{"1", "2", "3"} {
		c.alter(kmsg.ConfigResourceTypeBroker, broker, throttle...)
	}
	c.alter(kmsg.ConfigResourceTypeTopic, "moved",
		change{"leader.replication.throttled.replicas", set, "0:1,0:2"}, change{"follower.replication.throttled.replicas", set, "0:3"})
	c.reassign("moved", []int32{2, 9})
	c.reassign("nowhere", []int32{2, 3})
	c.reassign("moved", nil)
	c.reassign("moved", []int32{2, 3})
	c.await("the replicas have moved", func() bool {
		request := kmsg.NewPtrListPartitionReassignmentsRequest()
		return len(must(request.RequestWith(c.ctx, c.client)).Topics) == 0 && slices.Equal(c.replicas("moved"), []int32{2, 3})
	})
	for _, broker := range []string{"1", "2", "3"} {
		c.alter(kmsg.ConfigResourceTypeBroker, broker,
			change{"leader.replication.throttled.rate", remove, ""}, change{"follower.replication.throttled.rate", remove, ""})
	}
	say("replicas %v", c.replicas("moved"))
}

func (c *console) replicas(topic string) []int32 {
	return must(c.admin.Metadata(c.ctx, topic)).Topics[topic].Partitions[0].Replicas
}

// Reassigns partition 0. No replicas means: cancel the reassignment in progress.
func (c *console) reassign(topic string, replicas []int32) {
	partition := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	partition.Replicas = replicas
	wanted := kmsg.NewAlterPartitionAssignmentsRequestTopic()
	wanted.Topic, wanted.Partitions = topic, append(wanted.Partitions, partition)
	request := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	request.Topics = append(request.Topics, wanted)
	answer := must(request.RequestWith(c.ctx, c.client))
	say("%s to %v: %s", topic, replicas, errorText(answer.ErrorCode, answer.ErrorMessage))
	for _, topic := range answer.Topics {
		for _, partition := range topic.Partitions {
			say("  %d %s", partition.Partition, errorText(partition.ErrorCode, partition.ErrorMessage))
		}
	}
}

func (c *console) transactions() {
	for _, listed := range must(c.admin.ListTransactions(c.ctx, nil, nil)).Sorted() {
		say("%s %s", listed.TxnID, listed.State)
		described := must(c.admin.DescribeTransactions(c.ctx, listed.TxnID))[listed.TxnID]
		say("  %s, timeout %d ms, open in %v: %s", described.State, described.TimeoutMillis, described.Topics.Sorted(), name(described.Err))
	}
	producers := must(c.admin.DescribeProducers(c.ctx, kadm.TopicsSet{"orders": {0: {}, 1: {}, 2: {}}}))
	for partition := range int32(3) {
		found := producers["orders"].Partitions[partition]
		say("producers of partition %d: %d, %s", partition, len(found.ActiveProducers), name(found.Err))
	}
}

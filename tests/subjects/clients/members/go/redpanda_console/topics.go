package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	set      = kmsg.IncrementalAlterConfigOpSet
	remove   = kmsg.IncrementalAlterConfigOpDelete
	add      = kmsg.IncrementalAlterConfigOpAppend
	subtract = kmsg.IncrementalAlterConfigOpSubtract
)

type change struct {
	name  string
	how   kmsg.IncrementalAlterConfigOp
	value string
}

// A fixed timestamp keeps the records independent of when they are written.
var epoch = time.UnixMilli(1_700_000_000_000)

func (c *console) topics() {
	own := map[string]string{"cleanup.policy": "compact", "retention.ms": "-1"}
	c.create("orders", 3, nil, own)
	c.create("orders", 3, nil, own)
	c.create("a/b", 1, nil, nil)
	c.create("wrong", 1, nil, map[string]string{"cleanup.policy": "sometimes"})
	c.create("wrong", 1, nil, map[string]string{"no.such.setting": "1"})
	c.create("wrong", 0, nil, nil)
	c.partitions("two more are possible", func() (kadm.CreatePartitionsResponses, error) {
		return c.admin.ValidateCreatePartitions(c.ctx, 2, "orders")
	})
	c.partitions("two", func() (kadm.CreatePartitionsResponses, error) { return c.admin.UpdatePartitions(c.ctx, 2, "orders") })
	c.partitions("one more", func() (kadm.CreatePartitionsResponses, error) { return c.admin.CreatePartitions(c.ctx, 1, "orders") })
	c.await("there are four partitions", func() bool {
		return len(must(c.admin.Metadata(c.ctx)).Topics["orders"].Partitions) == 4
	})
	c.await("the leader of the new one knows of it", func() bool {
		listed, err := c.admin.ListStartOffsets(c.ctx, "orders")
		return err == nil && listed.Error() == nil
	})
	for _, topic := range must(c.admin.Metadata(c.ctx)).Topics.Sorted() {
		say("%s: %d partitions on %d brokers, internal: %v, %s", topic.Topic, len(topic.Partitions), topic.Partitions.NumReplicas(),
			topic.IsInternal, name(topic.Err))
	}
	for _, topic := range []string{"orders", "nowhere"} {
		say("%s begins and ends at %s and %s", topic, offsets(c.admin.ListStartOffsets(c.ctx, topic)), offsets(c.admin.ListEndOffsets(c.ctx, topic)))
	}
}

// If `replicas` is given, it determines the number of partitions.
func (c *console) create(topic string, partitions int32, replicas [][]int32, configs map[string]string) {
	wanted := kmsg.NewCreateTopicsRequestTopic()
	wanted.Topic, wanted.NumPartitions, wanted.ReplicationFactor = topic, partitions, -1
	for partition, brokers := range replicas {
		assignment := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		assignment.Partition, assignment.Replicas = int32(partition), brokers
		wanted.ReplicaAssignment = append(wanted.ReplicaAssignment, assignment)
		wanted.NumPartitions = -1
	}
	for name, value := range configs {
		config := kmsg.NewCreateTopicsRequestTopicConfig()
		config.Name, config.Value = name, kmsg.StringPtr(value)
		wanted.Configs = append(wanted.Configs, config)
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, wanted)
	made := must(request.RequestWith(c.ctx, c.client)).Topics[0]
	say("create %s: %s", topic, errorText(made.ErrorCode, made.ErrorMessage))
	if made.ErrorCode != 0 {
		return
	}
	var own []string
	for _, config := range made.Configs {
		if _, isOwn := configs[config.Name]; isOwn {
			own = append(own, config.Name+"="+text(config.Value))
		}
	}
	slices.Sort(own)
	say("  %d partitions on %d brokers, %d settings, among them %v", made.NumPartitions, made.ReplicationFactor, len(made.Configs), own)
	c.await(topic+" is known", func() bool {
		found := must(c.admin.Metadata(c.ctx)).Topics[topic]
		return found.Err == nil && len(found.Partitions) == int(made.NumPartitions)
	})
}

func (c *console) partitions(what string, ask func() (kadm.CreatePartitionsResponses, error)) {
	for _, answer := range must(ask()).Sorted() {
		say("%s: %s %s", what, name(answer.Err), answer.ErrMessage)
	}
}

func offsets(listed kadm.ListedOffsets, err error) string {
	if err != nil {
		return name(err)
	}
	all := listed.Offsets().Sorted()
	parts := make([]string, len(all))
	for i, offset := range all {
		found, _ := listed.Lookup(offset.Topic, offset.Partition)
		parts[i] = fmt.Sprintf("%d:%d", offset.Partition, offset.At)
		if found.Err != nil {
			parts[i] += " " + name(found.Err)
		}
	}
	return "[" + strings.Join(parts, " ") + "]"
}

func (c *console) settings() {
	found := c.describe(kmsg.ConfigResourceTypeTopic, "orders")
	sayConfigs(found.Configs, func(string) bool { return true })
	missing := c.describe(kmsg.ConfigResourceTypeTopic, "nowhere")
	say("nowhere: %s", errorText(missing.ErrorCode, missing.ErrorMessage))

	topic := kmsg.ConfigResourceTypeTopic
	c.alter(topic, "orders", change{"cleanup.policy", add, "delete"}, change{"max.message.bytes", set, "2000000"})
	c.alter(topic, "orders", change{"cleanup.policy", subtract, "compact"}, change{"retention.ms", set, "-1"})
	c.alter(topic, "orders", change{"max.message.bytes", set, "many"})
	c.alter(topic, "orders", change{"max.message.bytes", set, "-5"})
	c.alter(topic, "nowhere", change{"max.message.bytes", set, "5"})
	c.await("the settings are known", func() bool {
		return slices.ContainsFunc(c.describe(topic, "orders").Configs, func(config kmsg.DescribeConfigsResponseResourceConfig) bool {
			return config.Name == "cleanup.policy" && text(config.Value) == "delete"
		})
	})
	changed := func(config string) bool {
		return slices.Contains([]string{"cleanup.policy", "max.message.bytes", "retention.ms"}, config)
	}
	sayConfigs(c.describe(topic, "orders").Configs, changed)

	// Keys that are not listed revert to their defaults.
	resource := kmsg.NewAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = topic, "orders"
	config := kmsg.NewAlterConfigsRequestResourceConfig()
	config.Name, config.Value = "retention.ms", kmsg.StringPtr("-1")
	resource.Configs = append(resource.Configs, config)
	request := kmsg.NewPtrAlterConfigsRequest()
	request.Resources = append(request.Resources, resource)
	answer := must(request.RequestWith(c.ctx, c.client)).Resources[0]
	say("as a whole: %s", errorText(answer.ErrorCode, answer.ErrorMessage))
	c.await("the settings are known", func() bool {
		return slices.ContainsFunc(c.describe(topic, "orders").Configs, func(config kmsg.DescribeConfigsResponseResourceConfig) bool {
			return config.Name == "max.message.bytes" && text(config.Value) != "2000000"
		})
	})
	sayConfigs(c.describe(topic, "orders").Configs, changed)
}

func (c *console) alter(kind kmsg.ConfigResourceType, resource string, changes ...change) {
	wanted := kmsg.NewIncrementalAlterConfigsRequestResource()
	wanted.ResourceType, wanted.ResourceName = kind, resource
	for _, change := range changes {
		config := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		config.Name, config.Op = change.name, change.how
		if change.how != remove {
			config.Value = kmsg.StringPtr(change.value)
		}
		wanted.Configs = append(wanted.Configs, config)
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, wanted)
	answer := must(request.RequestWith(c.ctx, c.client)).Resources[0]
	say("alter %s %s: %s", answer.ResourceType, answer.ResourceName, errorText(answer.ErrorCode, answer.ErrorMessage))
}

// Uses a new client for each record, as Console does.
func (c *console) messages() {
	records := []*kgo.Record{
		{Partition: 0, Key: []byte("a"), Value: []byte("one"), Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("7")}}},
		{Partition: 0, Key: []byte("a"), Value: nil},
		{Partition: 1, Value: []byte(strings.Repeat("long ", 100))},
	}
	for i, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.SnappyCompression(), kgo.ZstdCompression()} {
		records[i].Topic, records[i].Timestamp = "orders", epoch.Add(time.Duration(i)*time.Second)
		c.produce(records[i:i+1], kgo.ProducerBatchCompression(codec))
	}
	// In a transaction.
	c.produce([]*kgo.Record{
		{Topic: "orders", Partition: 0, Value: []byte("both"), Timestamp: epoch.Add(time.Hour)},
		{Topic: "orders", Partition: 2, Value: []byte("or none"), Timestamp: epoch.Add(time.Hour)},
	}, kgo.TransactionalID("console-1"))
	c.produce([]*kgo.Record{{Topic: "orders", Partition: 9}})

	c.await("the ends are known", func() bool {
		return offsets(c.admin.ListEndOffsets(c.ctx, "orders")) == "[0:4 1:1 2:2 3:0]"
	})
	say("all:")
	c.read(map[int32]int64{0: 0, 1: 0, 2: 0}, 7)
	request := kmsg.NewPtrListOffsetsRequest()
	wanted := kmsg.NewListOffsetsRequestTopic()
	wanted.Topic = "orders"
	for index := range int32(4) {
		partition := kmsg.NewListOffsetsRequestTopicPartition()
		partition.Partition, partition.Timestamp = index, epoch.Add(time.Second).UnixMilli()
		wanted.Partitions = append(wanted.Partitions, partition)
	}
	request.Topics = append(request.Topics, wanted)
	found := map[int32]int64{}
	for _, partition := range must(request.RequestWith(c.ctx, c.client)).Topics[0].Partitions {
		found[partition.Partition] = partition.Offset
	}
	say("from a second later on: %v", found)
	c.read(map[int32]int64{0: found[0]}, 3)
}

func (c *console) produce(records []*kgo.Record, more ...kgo.Opt) {
	inPartition := kgo.BasicConsistentPartitioner(func(string) func(*kgo.Record, int) int {
		return func(record *kgo.Record, _ int) int { return int(record.Partition) }
	})
	client := must(kgo.NewClient(append(append(c.client.Opts(), kgo.RecordPartitioner(inPartition)), more...)...))
	defer client.Close()
	isTransaction := len(records) > 1
	if isTransaction {
		must(0, client.BeginTransaction())
	}
	results := client.ProduceSync(c.ctx, records...)
	// The results arrive in any order.
	slices.SortFunc(results, func(a, b kgo.ProduceResult) int {
		return cmp.Or(cmp.Compare(a.Record.Partition, b.Record.Partition), cmp.Compare(a.Record.Offset, b.Record.Offset))
	})
	for _, result := range results {
		say("written to %d at %d: %v", result.Record.Partition, result.Record.Offset, result.Err == nil)
	}
	if isTransaction {
		say("committed: %s", name(client.EndTransaction(c.ctx, kgo.TryCommit)))
	}
}

// Prints the given number of records from each partition, including transaction markers.
func (c *console) read(from map[int32]int64, count int) {
	places := map[int32]kgo.Offset{}
	for partition, offset := range from {
		places[partition] = kgo.NewOffset().At(offset)
	}
	client := must(kgo.NewClient(append(c.client.Opts(), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": places}))...))
	defer client.Close()
	var records []*kgo.Record
	for len(records) < count {
		fetches := client.PollFetches(c.ctx)
		must(0, fetches.Err())
		records = append(records, fetches.Records()...)
	}
	slices.SortFunc(records, func(a, b *kgo.Record) int { return int(a.Partition-b.Partition)*1000 + int(a.Offset-b.Offset) })
	for _, record := range records {
		if record.Attrs.IsControl() {
			say("  %d@%d ends a transaction", record.Partition, record.Offset)
			continue
		}
		say("  %d@%d after %v, compression %d: %q %q %q", record.Partition, record.Offset, record.Timestamp.Sub(epoch), record.Attrs.CompressionType(),
			record.Key, record.Value, record.Headers)
	}
}

func (c *console) deletions() {
	records := kmsg.NewDeleteRecordsRequestTopic()
	records.Topic = "orders"
	for index, offset := range []int64{2, -1, 50} {
		partition := kmsg.NewDeleteRecordsRequestTopicPartition()
		partition.Partition, partition.Offset = int32(index), offset
		records.Partitions = append(records.Partitions, partition)
	}
	request := kmsg.NewPtrDeleteRecordsRequest()
	request.Topics = append(request.Topics, records)
	answer := must(request.RequestWith(c.ctx, c.client)).Topics[0]
	slices.SortFunc(answer.Partitions, func(a, b kmsg.DeleteRecordsResponseTopicPartition) int { return int(a.Partition - b.Partition) })
	for _, partition := range answer.Partitions {
		say("partition %d begins at %d: %s", partition.Partition, partition.LowWatermark, errorText(partition.ErrorCode, nil))
	}
	for _, topic := range []string{"orders", "moved", "nowhere"} {
		wanted := kmsg.NewDeleteTopicsRequestTopic()
		wanted.Topic = kmsg.StringPtr(topic)
		request := kmsg.NewPtrDeleteTopicsRequest()
		request.TopicNames, request.Topics, request.TimeoutMillis = []string{topic}, append(request.Topics, wanted), 30_000
		answer := must(request.RequestWith(c.ctx, c.client)).Topics[0]
		say("delete %s: %s", topic, errorText(answer.ErrorCode, answer.ErrorMessage))
	}
}

package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (c *console) groups() {
	member := must(kgo.NewClient(append(c.client.Opts(), kgo.ClientID("billing-1"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit())...))
	read := 0
	for read < 7 {
		fetches := member.PollRecords(c.ctx, 7-read)
		must(0, fetches.Err())
		read += fetches.NumRecords()
	}
	must(0, member.CommitUncommittedOffsets(c.ctx))
	c.await("the group is stable", func() bool { return c.state("billing") == "Stable" })
	c.showGroups()
	c.deleteGroup("billing")
	c.forget("billing", "orders", 0)
	member.Close()
	c.await("the group is empty", func() bool { return c.state("billing") == "Empty" })

	// Resets to the beginning, to an offset, and for a partition that does not exist.
	c.move("billing", map[int32]int64{0: 0, 2: 1, 9: 0})
	c.showGroups()
	c.forget("billing", "orders", 0)
	c.forget("billing", "nowhere", 0)
	c.forget("nobody", "orders", 0)
	c.showGroups()
	c.deleteGroup("billing")
	c.deleteGroup("billing")
	c.showGroups()
}

func (c *console) deleteGroup(group string) {
	_, err := c.admin.DeleteGroup(c.ctx, group)
	say("delete %s: %s", group, name(err))
}

func (c *console) state(group string) string {
	return must(c.admin.DescribeGroups(c.ctx, group))[group].State
}

// Lag is computed from the offsets of all groups and the end offsets of their topics.
func (c *console) showGroups() {
	listed := must(c.admin.ListGroups(c.ctx))
	say("groups: %v", listed.Groups())
	described := must(c.admin.DescribeGroups(c.ctx, listed.Groups()...))
	committed := c.admin.FetchManyOffsets(c.ctx, listed.Groups()...)
	ends := must(c.admin.ListEndOffsets(c.ctx, "orders"))
	for _, group := range described.Sorted() {
		say("  %s: %s, %q by %q, %s", group.Group, group.State, group.ProtocolType, group.Protocol, name(group.Err))
		for _, member := range group.Members {
			assigned, _ := member.Assigned.AsConsumer()
			for _, topic := range assigned.Topics {
				slices.Sort(topic.Partitions)
				say("    %s has %s %v", member.ClientID, topic.Topic, topic.Partitions)
			}
		}
		for _, offset := range committed[group.Group].Fetched.Sorted() {
			end, _ := ends.Lookup(offset.Topic, offset.Partition)
			say("    %s-%d at %d, lag %d", offset.Topic, offset.Partition, offset.At, end.Offset-offset.At)
		}
	}
}

func (c *console) move(group string, offsets map[int32]int64) {
	topic := kmsg.NewOffsetCommitRequestTopic()
	// Uses the topic ID from API version 10 on.
	topic.Topic, topic.TopicID = "orders", must(c.admin.Metadata(c.ctx, "orders")).Topics["orders"].ID
	for index, offset := range offsets {
		partition := kmsg.NewOffsetCommitRequestTopicPartition()
		partition.Partition, partition.Offset = index, offset
		topic.Partitions = append(topic.Partitions, partition)
	}
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group, request.Topics = group, append(request.Topics, topic)
	answer := must(request.RequestWith(c.ctx, c.client)).Topics[0]
	slices.SortFunc(answer.Partitions, func(a, b kmsg.OffsetCommitResponseTopicPartition) int { return int(a.Partition - b.Partition) })
	for _, partition := range answer.Partitions {
		say("  move %d: %s", partition.Partition, errorText(partition.ErrorCode, nil))
	}
}

func (c *console) forget(group, topic string, index int32) {
	partition := kmsg.NewOffsetDeleteRequestTopicPartition()
	partition.Partition = index
	wanted := kmsg.NewOffsetDeleteRequestTopic()
	wanted.Topic, wanted.Partitions = topic, append(wanted.Partitions, partition)
	request := kmsg.NewPtrOffsetDeleteRequest()
	request.Group, request.Topics = group, append(request.Topics, wanted)
	answer := must(request.RequestWith(c.ctx, c.client))
	say("forget %s of %s: %s", topic, group, errorText(answer.ErrorCode, nil))
	for _, topic := range answer.Topics {
		for _, partition := range topic.Partitions {
			say("  %d %s", partition.Partition, errorText(partition.ErrorCode, nil))
		}
	}
}

func (c *console) acls() {
	request := kmsg.NewPtrCreateACLsRequest()
	rule := func(kind kmsg.ACLResourceType, resource, principal string, operation kmsg.ACLOperation) {
		creation := kmsg.NewCreateACLsRequestCreation()
		creation.ResourceType, creation.ResourceName, creation.ResourcePatternType = kind, resource, kmsg.ACLResourcePatternTypeLiteral
		creation.Principal, creation.Host, creation.Operation, creation.PermissionType = principal, "*", operation, kmsg.ACLPermissionTypeAllow
		request.Creations = append(request.Creations, creation)
	}
	rule(kmsg.ACLResourceTypeTopic, "orders", "User:alice", kmsg.ACLOperationRead)
	rule(kmsg.ACLResourceTypeGroup, "billing", "User:alice", kmsg.ACLOperationAll)
	rule(kmsg.ACLResourceTypeCluster, "kafka-cluster", "User:bob", kmsg.ACLOperationDescribe)
	rule(kmsg.ACLResourceTypeCluster, "orders", "User:bob", kmsg.ACLOperationDescribe)
	rule(kmsg.ACLResourceTypeTopic, "orders", "bob", kmsg.ACLOperationRead)
	for i, result := range must(request.RequestWith(c.ctx, c.client)).Results {
		say("create rule %d: %s", i, errorText(result.ErrorCode, result.ErrorMessage))
	}
	c.await("three rules are known", func() bool { return len(c.rules(nil)) == 3 })
	say("%s", strings.Join(c.rules(nil), "\n"))
	say("of alice: %d", len(c.rules(kmsg.StringPtr("User:alice"))))

	filter := kmsg.NewDeleteACLsRequestFilter()
	filter.ResourceType, filter.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	filter.Operation, filter.PermissionType, filter.Principal = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny, kmsg.StringPtr("User:alice")
	deletion := kmsg.NewPtrDeleteACLsRequest()
	deletion.Filters = append(deletion.Filters, filter)
	result := must(deletion.RequestWith(c.ctx, c.client)).Results[0]
	say("delete those of alice: %s, %d", errorText(result.ErrorCode, result.ErrorMessage), len(result.MatchingACLs))
	c.await("one rule is left", func() bool { return len(c.rules(nil)) == 1 })
}

func (c *console) rules(principal *string) []string {
	request := kmsg.NewPtrDescribeACLsRequest()
	request.ResourceType, request.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	request.Operation, request.PermissionType, request.Principal = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny, principal
	answer := must(request.RequestWith(c.ctx, c.client))
	if answer.ErrorCode != 0 {
		panic(errorText(answer.ErrorCode, answer.ErrorMessage))
	}
	var rules []string
	for _, resource := range answer.Resources {
		for _, acl := range resource.ACLs {
			rules = append(rules, fmt.Sprintf("%s %s %s: %s from %s %s %s", resource.ResourceType, resource.ResourcePatternType, resource.ResourceName,
				acl.Principal, acl.Host, acl.PermissionType, acl.Operation))
		}
	}
	slices.Sort(rules)
	return rules
}

func (c *console) users() {
	change := func(what string, deletions []kadm.DeleteSCRAM, upsertions []kadm.UpsertSCRAM) {
		for _, user := range must(c.admin.AlterUserSCRAMs(c.ctx, deletions, upsertions)).Sorted() {
			say("%s %s: %s %s", what, user.User, name(user.Err), user.ErrMessage)
		}
	}
	change("create", nil, []kadm.UpsertSCRAM{
		{User: "alice", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "secret"},
		{User: "bob", Mechanism: kadm.ScramSha256, Iterations: 8192, Password: "secret"},
	})
	c.await("both are known", func() bool { return len(must(c.admin.DescribeUserSCRAMs(c.ctx))) == 2 })
	for _, user := range must(c.admin.DescribeUserSCRAMs(c.ctx, "alice", "bob", "nobody")).Sorted() {
		say("%s %v: %s %s", user.User, user.CredInfos, name(user.Err), user.ErrMessage)
	}
	change("delete", []kadm.DeleteSCRAM{{User: "alice", Mechanism: kadm.ScramSha512}, {User: "bob", Mechanism: kadm.ScramSha512}}, nil)
	c.await("one is left", func() bool { return len(must(c.admin.DescribeUserSCRAMs(c.ctx))) == 1 })
}

func (c *console) quotas() {
	alter := func(kind string, name *string, key string, value float64, isRemoved bool) {
		entry := kmsg.NewAlterClientQuotasRequestEntry()
		entity := kmsg.NewAlterClientQuotasRequestEntryEntity()
		entity.Type, entity.Name = kind, name
		operation := kmsg.NewAlterClientQuotasRequestEntryOp()
		operation.Key, operation.Value, operation.Remove = key, value, isRemoved
		entry.Entity, entry.Ops = append(entry.Entity, entity), append(entry.Ops, operation)
		request := kmsg.NewPtrAlterClientQuotasRequest()
		request.Entries = append(request.Entries, entry)
		answer := must(request.RequestWith(c.ctx, c.client)).Entries[0]
		say("%s of %s %s: %s", key, kind, text(name), errorText(answer.ErrorCode, answer.ErrorMessage))
	}
	alter("client-id", kmsg.StringPtr("billing-1"), "producer_byte_rate", 1_048_576, false)
	alter("user", nil, "consumer_byte_rate", 2_097_152, false)
	alter("user", kmsg.StringPtr("alice"), "no_such_rate", 1, false)
	alter("team", kmsg.StringPtr("blue"), "producer_byte_rate", 1, false)
	show := func() []string {
		answer := must(kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(c.ctx, c.client))
		lines := []string{errorText(answer.ErrorCode, answer.ErrorMessage)}
		for _, entry := range answer.Entries {
			for _, value := range entry.Values {
				lines = append(lines, fmt.Sprintf("  %s %s: %s %v", entry.Entity[0].Type, text(entry.Entity[0].Name), value.Key, value.Value))
			}
		}
		slices.SortFunc(lines[1:], cmp.Compare)
		return lines
	}
	c.await("both quotas are known", func() bool { return len(show()) == 3 })
	say("%s", strings.Join(show(), "\n"))
	alter("user", nil, "consumer_byte_rate", 0, true)
	c.await("one is left", func() bool { return len(show()) == 2 })
}

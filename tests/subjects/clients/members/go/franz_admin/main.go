// Sends the requests that Redpanda Console and kminion use to show a cluster, with the library that both use. Prints each request
// that succeeded.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func main() {
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Args[1]))
	if err != nil {
		panic(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	topic, group := os.Args[2], os.Args[3]

	metadata := kmsg.NewPtrMetadataRequest()
	metadata.IncludeTopicAuthorizedOperations = true
	offsets := kmsg.NewPtrListOffsetsRequest()
	offsets.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1, CurrentLeaderEpoch: -1}}}}
	configs := kmsg.NewPtrDescribeConfigsRequest()
	configs.IncludeSynonyms, configs.IncludeDocumentation = true, true
	configs.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic},
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"},
	}
	groups := kmsg.NewPtrDescribeGroupsRequest()
	groups.Groups, groups.IncludeAuthorizedOperations = []string{group}, true
	committed := kmsg.NewPtrOffsetFetchRequest()
	committed.Group, committed.Topics = group, nil
	committed.Groups = []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1}}
	acls := kmsg.NewPtrDescribeACLsRequest()
	acls.ResourceType, acls.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	acls.Operation, acls.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny

	requests := []kmsg.Request{
		kmsg.NewPtrApiVersionsRequest(), metadata, kmsg.NewPtrDescribeClusterRequest(), offsets, configs,
		kmsg.NewPtrDescribeLogDirsRequest(), kmsg.NewPtrListGroupsRequest(), groups, committed, acls,
		kmsg.NewPtrListPartitionReassignmentsRequest(), kmsg.NewPtrDescribeClientQuotasRequest(),
		kmsg.NewPtrDescribeUserSCRAMCredentialsRequest(),
	}
	for _, request := range requests {
		for _, shard := range client.RequestSharded(ctx, request) {
			if shard.Err != nil {
				fmt.Fprintln(os.Stderr, kmsg.NameForKey(request.Key()), shard.Err)
				os.Exit(1)
			}
			if code := errorCode(shard.Resp); code != 0 {
				fmt.Printf("%s %d\n", kmsg.NameForKey(request.Key()), code)
			} else {
				fmt.Println(kmsg.NameForKey(request.Key()))
			}
		}
	}
}

// Returns the first error code in a response, at any nesting level.
func errorCode(response kmsg.Response) int16 {
	switch response := response.(type) {
	case *kmsg.MetadataResponse:
		return response.Topics[0].ErrorCode
	case *kmsg.ListOffsetsResponse:
		return response.Topics[0].Partitions[0].ErrorCode
	case *kmsg.DescribeConfigsResponse:
		return response.Resources[0].ErrorCode
	case *kmsg.DescribeLogDirsResponse:
		return response.Dirs[0].ErrorCode
	case *kmsg.DescribeGroupsResponse:
		return response.Groups[0].ErrorCode
	case *kmsg.OffsetFetchResponse:
		return response.ErrorCode
	case *kmsg.DescribeACLsResponse:
		return response.ErrorCode
	case *kmsg.DescribeClusterResponse:
		return response.ErrorCode
	case *kmsg.ListGroupsResponse:
		return response.ErrorCode
	}
	return 0
}

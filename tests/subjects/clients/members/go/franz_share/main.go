// A member of a share group (KIP-932) with franz-go. franz_share BOOTSTRAP GROUP TOPIC
//
// Prints "read PARTITION OFFSET" for each delivered record and acknowledges it: offsets that end in 3 are released on their first
// delivery, those that end in 7 are rejected, and the others are accepted. On SIGTERM, flushes its acknowledgements and leaves.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"
)

func fate(record *kgo.Record) kgo.AckStatus {
	switch {
	case record.Offset%10 == 3 && record.DeliveryCount() == 1:
		return kgo.AckRelease
	case record.Offset%10 == 7:
		return kgo.AckReject
	}
	return kgo.AckAccept
}

func main() {
	bootstrap, group, topic := os.Args[1], os.Args[2], os.Args[3]
	acknowledged := func(_ *kgo.Client, results kgo.ShareAckResults) {
		if err := results.Error(); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(bootstrap), kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.ShareMaxRecords(20),
		kgo.ShareAckCallback(acknowledged))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	leaving, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	for leaving.Err() == nil {
		client.PollRecords(leaving, 20).EachRecord(func(record *kgo.Record) {
			fmt.Println("read", record.Partition, record.Offset)
			record.Ack(fate(record))
		})
	}
	if err := client.FlushAcks(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	client.Close()
}

// Transactions with franz-go. franz_transact BOOTSTRAP GROUP INPUT OUTPUT
//
// Copies INPUT to OUTPUT with one transaction per poll of at most 7 records. Every third transaction is aborted, and its records
// are read again. Exits after copying 100 records, and prints the number of transactions.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func main() {
	bootstrap, group, input, output := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	limit, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	session, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers(bootstrap), kgo.ConsumerGroup(group), kgo.ConsumeTopics(input), kgo.TransactionalID(group),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RequireStableFetchOffsets(), kgo.DefaultProduceTopic(output),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	check(err)
	defer session.Close()
	moved, transactions := 0, 0
	for moved < 100 {
		fetches := session.PollRecords(limit, 7)
		check(fetches.Err0())
		check(session.Begin())
		transactions++
		fetches.EachRecord(func(record *kgo.Record) {
			session.Produce(limit, &kgo.Record{Value: record.Value}, func(_ *kgo.Record, err error) { check(err) })
		})
		// Ensures that the aborted records reach the log.
		check(session.Client().Flush(limit))
		isCommitted, err := session.End(limit, kgo.TransactionEndTry(transactions%3 != 0))
		check(err)
		if isCommitted {
			moved += fetches.NumRecords()
		}
	}
	fmt.Println("moved", moved)
}

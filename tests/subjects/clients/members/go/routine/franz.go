package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"github.com/twmb/franz-go/pkg/sr"
)

var franzRoles = roles{
	"producer":     franzProduce,
	"group":        func(name string) { franzConsume(name, franzMember(name)) },
	"rack":         func(name string) { franzConsume(name, franzMember(name, kgo.Rack(rack))) },
	"queue":        func(name string) { franzConsume(name, franzOptions(kgo.ShareGroup(name), kgo.ConsumeTopics("input"))) },
	"exactly-once": franzTransact,
	"registry":     franzRegister,
}

func franzOptions(options ...kgo.Opt) []kgo.Opt {
	if tlsConfig != nil {
		options = append(options, kgo.DialTLSConfig(tlsConfig), kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	}
	return append(options, kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic("output"))
}

func franzMember(name string, options ...kgo.Opt) []kgo.Opt {
	assigned := func(context.Context, *kgo.Client, map[string][]int32) { fmt.Println("assigned", name) }
	return append(franzOptions(options...), kgo.ConsumerGroup(name), kgo.ConsumeTopics("input"), kgo.OnPartitionsAssigned(assigned))
}

func franzProduce(name string) {
	client := must(kgo.NewClient(franzOptions()...))
	for ; ; time.Sleep(interval) {
		var records []*kgo.Record
		for _, key := range keys {
			records = append(records, kgo.KeySliceRecord([]byte(key), now()))
		}
		for _, result := range client.ProduceSync(ctx, records...) {
			if succeeded(name, result.Err) {
				progress(name, result.Record.Partition, result.Record.Value)
			}
		}
	}
}

func franzConsume(name string, options []kgo.Opt) {
	client := must(kgo.NewClient(options...))
	for {
		fetches := client.PollFetches(ctx)
		fetches.EachRecord(func(record *kgo.Record) { progress(name, record.Partition, record.Value) })
		if !succeeded(name, fetches.Err()) {
			time.Sleep(interval)
		}
	}
}

func franzTransact(name string) {
	session := must(kgo.NewGroupTransactSession(franzMember(name, kgo.TransactionalID(name), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...))
	for ; ; time.Sleep(interval) {
		fetches := session.PollFetches(ctx)
		succeeded(name, fetches.Err())
		var copies []*kgo.Record
		fetches.EachRecord(func(record *kgo.Record) { copies = append(copies, kgo.KeySliceRecord(record.Key, record.Value)) })
		check(session.Begin())
		isWritten := succeeded(name, session.ProduceSync(ctx, copies...).FirstErr())
		if must(session.End(ctx, kgo.TransactionEndTry(isWritten))) {
			fetches.EachRecord(func(record *kgo.Record) { progress(name, record.Partition, record.Value) })
		}
	}
}

// franzRegister has a client for each node, which it tries first, so that forwarding to the registry's leader is always in use.
func franzRegister(name string) {
	urls := strings.Split(os.Getenv("ROUTINE_REGISTRIES"), ",")
	var clients []*sr.Client
	for first := range urls {
		options := []sr.ClientOpt{sr.URLs(slices.Concat(urls[first:], urls[:first])...)}
		if tlsConfig != nil {
			options = append(options, sr.DialTLSConfig(tlsConfig), sr.BasicAuth(user, password))
		}
		clients = append(clients, must(sr.NewClient(options...)))
	}
	for round := 0; ; round++ {
		value := now()
		_, err := clients[round%len(clients)].RegisterSchema(ctx, fmt.Sprintf("%s-%s-value", name, value), sr.Schema{Schema: `"long"`}, -1, -1)
		if _, isRefused := errors.AsType[*sr.ResponseError](err); isRefused {
			fmt.Println("failed", name, err)
		} else if succeeded(name, err) {
			progress(name, 0, value)
		}
		time.Sleep(500 * time.Millisecond)
	}
}

// Runs consumers with franz-go. Arguments: the bootstrap servers, and a file with one member per line (see tests/scenarios/verdicts/applications.py).
package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const forever = 24 * time.Hour

type program struct {
	member      map[string]string
	started     time.Time
	client      *kgo.Client
	processed   map[int32]*kgo.Record
	pausedUntil map[int32]time.Time
}

func main() {
	text, err := os.ReadFile(os.Args[2])
	if err != nil {
		panic(err)
	}
	for _, line := range strings.Split(strings.TrimSpace(string(text)), "\n") {
		p := &program{member: map[string]string{}, started: time.Now()}
		for _, pair := range strings.Fields(line) {
			key, value, _ := strings.Cut(pair, "=")
			p.member[key] = value
		}
		go p.run(os.Args[1])
	}
	time.Sleep(forever)
}

func (p *program) duration(key string) time.Duration {
	ms, _ := strconv.Atoi(p.member[key])
	return time.Duration(ms) * time.Millisecond
}

func (p *program) isBefore(key string) bool {
	return time.Since(p.started) < p.duration(key)
}

func (p *program) run(bootstrap string) {
	time.Sleep(p.duration("start_ms"))
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(bootstrap, ",")...),
		kgo.ClientID(p.member["client"]),
		kgo.ConsumerGroup(p.member["group"]),
		kgo.ConsumeTopics(p.member["topic"]),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.DisableAutoCommit(),
	}
	if p.member["commit"] == "auto" {
		options[len(options)-1] = kgo.AutoCommitMarks()
	}
	if p.member["protocol"] == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	}
	for p.isBefore("stop_ms") {
		client, err := kgo.NewClient(options...)
		if err != nil {
			fmt.Println("failed", p.member["group"], err)
			return
		}
		p.client, p.processed, p.pausedUntil = client, map[int32]*kgo.Record{}, map[int32]time.Time{}
		p.consume()
		client.Close()
		time.Sleep(3 * time.Second)
	}
}

// consume returns when the consumer stops or crashes.
func (p *program) consume() {
	batch, _ := strconv.Atoi(p.member["batch"])
	committedAt := time.Now()
	for p.isBefore("stop_ms") {
		for partition, until := range p.pausedUntil {
			if time.Now().After(until) {
				p.client.ResumeFetchPartitions(p.place(partition))
				delete(p.pausedUntil, partition)
			}
		}
		ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
		records := p.client.PollRecords(ctx, batch).Records()
		cancel()
		rewound := map[int32]bool{}
		for _, record := range records {
			rewound[record.Partition] = rewound[record.Partition] || !p.handle(record)
		}
		mode := p.member["commit"]
		if mode == "poll" || mode == "interval" && time.Since(committedAt) >= p.duration("interval_ms") {
			p.commit()
			committedAt = time.Now()
		}
		hasFailed := false
		for _, isRewound := range rewound {
			hasFailed = hasFailed || isRewound
		}
		if hasFailed && p.member["on_poison"] == "restart" {
			return
		}
		if hasFailed && p.member["on_poison"] == "retry" {
			time.Sleep(time.Second)
		}
	}
	p.commit()
}

// handle returns whether the record was processed.
func (p *program) handle(record *kgo.Record) bool {
	isPoison := bytes.HasPrefix(record.Value, []byte("poison"))
	dueAt := record.Timestamp.Add(p.duration("delay_ms"))
	if isPoison && p.member["on_poison"] == "hang" {
		time.Sleep(forever)
	}
	if isPoison || dueAt.After(time.Now()) {
		if isPoison {
			dueAt = time.Now().Add(forever)
		}
		if !isPoison || p.member["on_poison"] == "pause" {
			p.client.PauseFetchPartitions(p.place(record.Partition))
			p.pausedUntil[record.Partition] = dueAt
		}
		p.client.SetOffsets(map[string]map[int32]kgo.EpochOffset{record.Topic: {record.Partition: {Epoch: -1, Offset: record.Offset}}})
		return false
	}
	time.Sleep(p.duration("work_ms"))
	p.processed[record.Partition] = record
	switch p.member["commit"] {
	case "auto":
		p.client.MarkCommitRecords(record)
	case "record":
		p.commit()
	}
	return true
}

func (p *program) commit() {
	if mode := p.member["commit"]; mode == "auto" || mode == "never" || !p.isBefore("commits_until_ms") {
		return
	}
	var records []*kgo.Record
	for _, record := range p.processed {
		records = append(records, record)
	}
	clear(p.processed)
	// After a failed commit, the next owner repeats the records.
	_ = p.client.CommitRecords(context.Background(), records...)
}

func (p *program) place(partition int32) map[string][]int32 {
	return map[string][]int32{p.member["topic"]: {partition}}
}

// Reads aged topics with a Go client. aged_reader CLIENT BOOTSTRAP CONSUMER...      (see tests/subjects/clients/aged/programs.py)
//
// All three clients take offset -2 as the log start.
package main

import (
	"context"
	"fmt"
	"log"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

type consumer struct {
	bootstrap, name string
	readCommitted   bool
	offsets         map[string]int64
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func (c consumer) report(topic string, offset int64, key, value []byte) {
	if string(key) == "\x00\x00\x00\x00" || string(key) == "\x00\x00\x00\x01" {
		key, value = []byte("MARKER"), nil
	}
	if value == nil {
		value = []byte("NULL")
	}
	fmt.Printf("record %s %s %d %s %s\n", c.name, topic, offset, key, value)
}

func readWithFranz(c consumer) {
	partitions := map[string]map[int32]kgo.Offset{}
	for topic, offset := range c.offsets {
		partitions[topic] = map[int32]kgo.Offset{0: kgo.NewOffset().At(offset)}
	}
	isolation := kgo.ReadUncommitted()
	if c.readCommitted {
		isolation = kgo.ReadCommitted()
	}
	pollFranz(c, kgo.ConsumePartitions(partitions), kgo.FetchIsolationLevel(isolation))
}

func shareWithFranz(c consumer) {
	pollFranz(c, kgo.ShareGroup(c.name), kgo.ConsumeTopics(slices.Collect(maps.Keys(c.offsets))...))
}

func pollFranz(c consumer, options ...kgo.Opt) {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.bootstrap))...)
	check(err)
	for {
		fetches := client.PollFetches(context.Background())
		check(fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) { c.report(record.Topic, record.Offset, record.Key, record.Value) })
	}
}

func readWithSarama(c consumer) {
	config := sarama.NewConfig()
	config.Consumer.Return.Errors = true
	if c.readCommitted {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	client, err := sarama.NewConsumer([]string{c.bootstrap}, config)
	check(err)
	for topic, offset := range c.offsets {
		go func() {
			partition, err := client.ConsumePartition(topic, 0, offset)
			check(err)
			for {
				select {
				case message := <-partition.Messages():
					c.report(topic, message.Offset, message.Key, message.Value)
				case err := <-partition.Errors():
					log.Fatal(err)
				}
			}
		}()
	}
}

func readWithKafkaGo(c consumer) {
	for topic, offset := range c.offsets {
		config := kafka.ReaderConfig{Brokers: []string{c.bootstrap}, Topic: topic}
		if c.readCommitted {
			config.IsolationLevel = kafka.ReadCommitted
		}
		reader := kafka.NewReader(config)
		check(reader.SetOffset(offset))
		go func() {
			for {
				message, err := reader.ReadMessage(context.Background())
				check(err)
				c.report(topic, message.Offset, message.Key, message.Value)
			}
		}()
	}
}

func main() {
	read := map[string]func(consumer){
		"franz-go": readWithFranz, "franz-go-share": shareWithFranz, "sarama": readWithSarama, "kafka-go": readWithKafkaGo,
	}[os.Args[1]]
	for _, argument := range os.Args[3:] {
		fields := strings.Split(argument, ",")
		offsets := map[string]int64{}
		for _, start := range fields[2:] {
			topic, text, _ := strings.Cut(start, ":")
			offset, err := strconv.ParseInt(text, 10, 64)
			check(err)
			offsets[topic] = offset
		}
		go read(consumer{bootstrap: os.Args[2], name: fields[0], readCommitted: fields[1] == "read_committed", offsets: offsets})
	}
	select {}
}

// A franz-go producer and consumer that exceed their quotas. Usage: franz_quota BOOTSTRAP TOPIC
//
// Writes 600,000 bytes to an empty topic and reads them. Prints "produced" and "consumed", each followed by the number of times
// that the client was throttled.
package main

import (
	"context"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const records = 10

type throttles struct{ atomic.Int32 }

func (t *throttles) OnBrokerThrottle(kgo.BrokerMetadata, time.Duration, bool) { t.Add(1) }

func main() {
	bootstrap, topic := os.Args[1], os.Args[2]
	throttled := new(throttles)
	limit, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	client, err := kgo.NewClient(
		kgo.SeedBrokers(bootstrap), kgo.DefaultProduceTopic(topic), kgo.ConsumeTopics(topic), kgo.WithHooks(throttled),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer client.Close()
	for range records {
		record := &kgo.Record{Value: make([]byte, 60_000)}
		if err := client.ProduceSync(limit, record).FirstErr(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	fmt.Println("produced", throttled.Swap(0))
	for read := 0; read < records; {
		fetches := client.PollFetches(limit)
		if err := fetches.Err(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		read += fetches.NumRecords()
	}
	fmt.Println("consumed", throttled.Load())
}

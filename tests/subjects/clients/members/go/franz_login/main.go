// Authenticates with franz-go. Usage: franz_login HOST:PORT MECHANISM USER PASSWORD [CA]
//
// Sends a record to the topic "secured" and reads it back, over TLS if a CA file is given. Fails with franz-go's error.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const topic = "secured"

func mechanism(name, user, password string) sasl.Mechanism {
	switch name {
	case "SCRAM-SHA-256":
		return scram.Auth{User: user, Pass: password}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		return scram.Auth{User: user, Pass: password}.AsSha512Mechanism()
	default:
		return plain.Auth{User: user, Pass: password}.AsMechanism()
	}
}

func work(arguments []string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	options := []kgo.Opt{
		kgo.SeedBrokers(arguments[0]),
		kgo.ConsumeTopics(topic),
		kgo.AllowAutoTopicCreation(),
	}
	if arguments[1] != "none" {
		options = append(options, kgo.SASL(mechanism(arguments[1], arguments[2], arguments[3])))
	}
	if len(arguments) > 4 {
		authority, err := os.ReadFile(arguments[4])
		if err != nil {
			return err
		}
		pool := x509.NewCertPool()
		pool.AppendCertsFromPEM(authority)
		options = append(options, kgo.DialTLSConfig(&tls.Config{RootCAs: pool}))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	if err := client.Ping(ctx); err != nil {
		return err
	}
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("hello")}).FirstErr(); err != nil {
		return err
	}
	fetches := client.PollFetches(ctx)
	if err := fetches.Err(); err != nil {
		return err
	}
	if fetches.Empty() {
		return fmt.Errorf("nothing came")
	}
	return nil
}

func main() {
	if err := work(os.Args[1:]); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

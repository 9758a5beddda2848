package main

import (
	"fmt"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl/scram"
)

var kafkaGoRoles = roles{"producer": kafkaGoProduce, "group": kafkaGoConsume}

// kafkaGoProduce asks for acknowledgements, which is the closest that this client comes to idempotence.
func kafkaGoProduce(name string) {
	writer := kafka.Writer{Addr: kafka.TCP(brokers...), Topic: "output", RequiredAcks: kafka.RequireAll}
	writer.Completion = func(messages []kafka.Message, err error) {
		if err == nil {
			progress(name, int32(messages[0].Partition), messages[0].Value)
		}
	}
	if tlsConfig != nil {
		writer.Transport = &kafka.Transport{TLS: tlsConfig, SASL: must(scram.Mechanism(scram.SHA512, user, password))}
	}
	for ; ; time.Sleep(interval) {
		var messages []kafka.Message
		for _, key := range keys {
			messages = append(messages, kafka.Message{Key: []byte(key), Value: now()})
		}
		succeeded(name, writer.WriteMessages(ctx, messages...))
	}
}

func kafkaGoConsume(name string) {
	dialer := *kafka.DefaultDialer
	if tlsConfig != nil {
		dialer.TLS, dialer.SASLMechanism = tlsConfig, must(scram.Mechanism(scram.SHA512, user, password))
	}
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: name, Topic: "input", Dialer: &dialer})
	var committed time.Time
	uncommitted := []kafka.Message{}
	for {
		message, err := reader.FetchMessage(ctx)
		// Stats resets its counters.
		for range reader.Stats().Rebalances {
			fmt.Println("assigned", name)
		}
		if !succeeded(name, err) {
			continue
		}
		progress(name, int32(message.Partition), message.Value)
		// ReadMessage would commit each record separately.
		if uncommitted = append(uncommitted, message); time.Since(committed) > time.Second {
			succeeded(name, reader.CommitMessages(ctx, uncommitted...))
			committed, uncommitted = time.Now(), nil
		}
	}
}

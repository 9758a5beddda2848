package main

import (
	"fmt"
	"time"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

var saramaRoles = roles{
	"producer":     saramaProduce,
	"group":        func(name string) { saramaConsume(name, "") },
	"rack":         func(name string) { saramaConsume(name, rack) },
	"exactly-once": saramaTransact,
}

type scramClient struct{ *scram.ClientConversation }

func (client *scramClient) Begin(user, password, authorizationID string) error {
	client.ClientConversation = must(scram.SHA512.NewClient(user, password, authorizationID)).NewConversation()
	return nil
}

func saramaConfig() *sarama.Config {
	config := sarama.NewConfig()
	if tlsConfig != nil {
		config.Net.TLS.Enable, config.Net.TLS.Config = true, tlsConfig
		config.Net.SASL.Enable, config.Net.SASL.Mechanism = true, sarama.SASLTypeSCRAMSHA512
		config.Net.SASL.User, config.Net.SASL.Password = user, password
		config.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{} }
	}
	return config
}

func saramaProducer(transactionalID string) sarama.SyncProducer {
	config := saramaConfig()
	config.Producer.Idempotent, config.Producer.Transaction.ID = true, transactionalID
	// sarama requires these of an idempotent, synchronous producer.
	config.Producer.RequiredAcks, config.Net.MaxOpenRequests, config.Producer.Return.Successes = sarama.WaitForAll, 1, true
	return must(sarama.NewSyncProducer(brokers, config))
}

func saramaMessage(key, value []byte) *sarama.ProducerMessage {
	return &sarama.ProducerMessage{Topic: "output", Key: sarama.ByteEncoder(key), Value: sarama.ByteEncoder(value)}
}

// saramaSend returns the cause of the first failure.
func saramaSend(producer sarama.SyncProducer, messages []*sarama.ProducerMessage) error {
	if err := producer.SendMessages(messages); err != nil {
		return err.(sarama.ProducerErrors)[0]
	}
	return nil
}

func saramaProduce(name string) {
	producer := saramaProducer("")
	for ; ; time.Sleep(interval) {
		value := now()
		var messages []*sarama.ProducerMessage
		for _, key := range keys {
			messages = append(messages, saramaMessage([]byte(key), value))
		}
		if succeeded(name, saramaSend(producer, messages)) {
			for _, message := range messages {
				progress(name, message.Partition, value)
			}
		}
	}
}

type saramaMember struct {
	name   string
	handle func(sarama.ConsumerGroupSession, *sarama.ConsumerMessage)
}

func (member saramaMember) Setup(sarama.ConsumerGroupSession) error {
	fmt.Println("assigned", member.name)
	return nil
}

func (saramaMember) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (member saramaMember) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		member.handle(session, message)
	}
	return nil
}

func (member saramaMember) run(config *sarama.Config) {
	group := must(sarama.NewConsumerGroup(brokers, member.name, config))
	// Consume returns at the end of each generation.
	for ; ; time.Sleep(interval) {
		succeeded(member.name, group.Consume(ctx, []string{"input"}, member))
	}
}

func saramaConsume(name, rack string) {
	config := saramaConfig()
	config.RackID = rack
	saramaMember{name, func(session sarama.ConsumerGroupSession, message *sarama.ConsumerMessage) {
		progress(name, message.Partition, message.Value)
		session.MarkMessage(message, "")
	}}.run(config)
}

func saramaCommit(name string, producer sarama.SyncProducer, records []*sarama.ConsumerMessage) error {
	var copies []*sarama.ProducerMessage
	for _, record := range records {
		copies = append(copies, saramaMessage(record.Key, record.Value))
		if err := producer.AddMessageToTxn(record, name, nil); err != nil {
			return err
		}
	}
	if err := saramaSend(producer, copies); err != nil {
		return err
	}
	return producer.CommitTxn()
}

func saramaTransact(name string) {
	producer, config := saramaProducer(name), saramaConfig()
	config.Consumer.IsolationLevel, config.Consumer.Offsets.AutoCommit.Enable = sarama.ReadCommitted, false
	received := make(chan *sarama.ConsumerMessage, 1000)
	go saramaMember{name, func(_ sarama.ConsumerGroupSession, message *sarama.ConsumerMessage) { received <- message }}.run(config)
	var records []*sarama.ConsumerMessage
	for ; ; time.Sleep(interval) {
		for len(records) == 0 || len(received) > 0 {
			records = append(records, <-received)
		}
		check(producer.BeginTxn())
		err := saramaCommit(name, producer, records)
		if err == nil {
			for _, record := range records {
				progress(name, record.Partition, record.Value)
			}
			records = nil
		}
		for ; !succeeded(name, err) && producer.TxnStatus()&sarama.ProducerTxnFlagReady == 0; err = producer.AbortTxn() {
			if producer.TxnStatus()&sarama.ProducerTxnFlagFatalError != 0 {
				panic(err)
			}
			time.Sleep(interval)
		}
	}
}

// sarama with its default Version, which commits with OffsetCommit 1. ../../__main__.py describes the arguments and the output.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"

	"github.com/Shopify/sarama"
)

type member struct{}

func (member) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		fmt.Println("read", message.Offset)
		session.MarkMessage(message, "")
	}
	return nil
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	brokers, name := os.Args[1:2], os.Args[2]
	count, err := strconv.Atoi(os.Args[3])
	check(err)
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	producer, err := sarama.NewSyncProducer(brokers, config)
	check(err)
	for number := range count {
		key := sarama.StringEncoder(strconv.Itoa(number))
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: name, Key: key, Value: sarama.StringEncoder("value")})
		check(err)
	}
	group, err := sarama.NewConsumerGroup(brokers, name, config)
	check(err)
	for {
		check(group.Consume(context.Background(), []string{name}, member{}))
	}
}

// Authenticates with sarama, like franz_login. Usage: sarama_login HOST:PORT MECHANISM USER PASSWORD [CA]
package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"time"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

const topic = "secured"

// sarama has no SCRAM implementation; its users use this library.
type scramClient struct{ *scram.ClientConversation }

func (client *scramClient) Begin(user, password, authorizationID string) error {
	made, err := scram.SHA512.NewClient(user, password, authorizationID)
	if err == nil {
		client.ClientConversation = made.NewConversation()
	}
	return err
}

func settings(arguments []string) (*sarama.Config, error) {
	config := sarama.NewConfig()
	config.Version = sarama.MaxVersion
	config.Producer.Return.Successes = true
	config.Net.SASL.Enable = true
	config.Net.SASL.Mechanism = sarama.SASLMechanism(arguments[1])
	config.Net.SASL.User, config.Net.SASL.Password = arguments[2], arguments[3]
	config.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{} }
	if len(arguments) > 4 {
		authority, err := os.ReadFile(arguments[4])
		if err != nil {
			return nil, err
		}
		pool := x509.NewCertPool()
		pool.AppendCertsFromPEM(authority)
		config.Net.TLS.Enable, config.Net.TLS.Config = true, &tls.Config{RootCAs: pool}
	}
	return config, nil
}

func work(arguments []string) error {
	config, err := settings(arguments)
	if err != nil {
		return err
	}
	client, err := sarama.NewClient([]string{arguments[0]}, config)
	if err != nil {
		return err
	}
	defer client.Close()
	producer, err := sarama.NewSyncProducerFromClient(client)
	if err != nil {
		return err
	}
	_, offset, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder("hello")})
	if err != nil {
		return err
	}
	consumer, err := sarama.NewConsumerFromClient(client)
	if err != nil {
		return err
	}
	partition, err := consumer.ConsumePartition(topic, 0, offset)
	if err != nil {
		return err
	}
	select {
	case message := <-partition.Messages():
		if string(message.Value) != "hello" {
			return fmt.Errorf("%q came", message.Value)
		}
		return nil
	case <-time.After(20 * time.Second):
		return fmt.Errorf("nothing came")
	}
}

func main() {
	if err := work(os.Args[1:]); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

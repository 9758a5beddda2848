// The applications of the Go clients. routine CLIENT ROLE:NAME...      (see tests/scenarios/routine/applications.py)
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

var (
	ctx      = context.Background()
	brokers  = strings.Split(os.Getenv("ROUTINE_BOOTSTRAP"), ",")
	keys     = strings.Split(os.Getenv("ROUTINE_KEYS"), ",")
	rack     = os.Getenv("ROUTINE_RACK")
	user     = os.Getenv("ROUTINE_USER")
	password = os.Getenv("ROUTINE_PASSWORD")
	interval = must(time.ParseDuration(os.Getenv("ROUTINE_INTERVAL_MS") + "ms"))
	// Nil for a plaintext listener.
	tlsConfig = trust(os.Getenv("ROUTINE_CA"))
)

func trust(ca string) *tls.Config {
	if ca == "" {
		return nil
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(must(os.ReadFile(ca)))
	return &tls.Config{RootCAs: pool}
}

// check ends the calling application if there is an error.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func now() []byte { return strconv.AppendInt(nil, time.Now().UnixMilli(), 10) }

func progress(name string, partition int32, value []byte) {
	fmt.Println("progress", name, partition, string(value))
}

// succeeded reports an error after which the application continues.
func succeeded(name string, err error) bool {
	if err != nil {
		fmt.Println("error", name, err)
	}
	return err == nil
}

type roles map[string]func(name string)

func main() {
	client := map[string]roles{"franz-go": franzRoles, "sarama": saramaRoles, "kafka-go": kafkaGoRoles}[os.Args[1]]
	for _, application := range os.Args[2:] {
		role, name, _ := strings.Cut(application, ":")
		go func() {
			defer func() { fmt.Println("fatal", name, recover()) }()
			client[role](name)
		}()
	}
	select {}
}

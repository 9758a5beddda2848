// Sends the requests behind each page of Redpanda Console, with the library that it uses, and makes a change or two on most pages.
//
//	redpanda_console BOOTSTRAP
//
// Needs a cluster with three brokers, an authorizer and no topics. Prints what Console would show, except for IDs, addresses and
// times, so every working cluster gives the same output.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

type console struct {
	ctx    context.Context
	client *kgo.Client
	admin  *kadm.Client
}

func main() {
	ctx, stop := context.WithTimeout(context.Background(), 100*time.Second)
	defer stop()
	// The same client options as Console's.
	client := must(kgo.NewClient(
		kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.ClientID("redpanda-console"), kgo.FetchMaxBytes(5_000_000),
		kgo.MaxConcurrentFetches(12), kgo.KeepControlRecords(), kgo.MetadataMinAge(10*time.Millisecond)))
	defer client.Close()
	c := &console{ctx, client, kadm.NewClient(client)}
	for _, page := range []struct {
		name string
		show func()
	}{
		{"overview", c.overview},
		{"topics", c.topics},
		{"settings of a topic", c.settings},
		{"messages", c.messages},
		{"transactions", c.transactions},
		{"groups", c.groups},
		{"reassignments", c.reassignments},
		{"ACLs", c.acls},
		{"users", c.users},
		{"quotas", c.quotas},
		{"what is deleted", c.deletions},
	} {
		fmt.Printf("== %s\n", page.name)
		page.show()
	}
}

func say(format string, args ...any) {
	fmt.Printf(format+"\n", args...)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Formats the broker's result for one item.
func errorText(code int16, message *string) string {
	if code == 0 {
		return "ok"
	}
	if message == nil || *message == "" {
		return kerr.TypedErrorForCode(code).Message
	}
	return kerr.TypedErrorForCode(code).Message + ": " + *message
}

// Does the same for an error from kadm.
func name(err error) string {
	var known *kerr.Error
	if errors.As(err, &known) {
		return known.Message
	}
	if err != nil {
		return err.Error()
	}
	return "ok"
}

// Formats a nullable string.
func text(value *string) string {
	if value == nil {
		return "null"
	}
	return *value
}

// Brokers apply the controller's decisions with a delay. Any broker may serve a request, so repeat it until all of them agree: a
// lagging broker is reached sooner or later.
func (c *console) await(what string, isSo func() bool) {
	for inARow := 0; inARow < 20; {
		if isSo() {
			inARow++
			continue
		}
		inARow = 0
		select {
		case <-c.ctx.Done():
			panic("it does not come about that " + what)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

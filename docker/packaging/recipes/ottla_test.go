// A broker for each Go test. Copy startOttla into your tests, and put ottla on the PATH.
package recipes

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// broker holds the addresses of a running broker.
type broker struct {
	Kafka    string `json:"kafka"`
	Registry string `json:"registry"`
	Rest     string `json:"rest"`
}

// startOttla starts a broker that stops when the test ends.
func startOttla(t testing.TB, args ...string) broker {
	t.Helper()
	cmd := exec.Command("ottla", append([]string{"serve", "--ephemeral"}, args...)...)
	cmd.Stderr = os.Stderr
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatalf("failed to run ottla: %v", err)
	}
	t.Cleanup(func() {
		// Not Kill, which would leave the temporary directory behind.
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
	})
	var started broker
	if err := json.NewDecoder(stdout).Decode(&started); err != nil {
		t.Fatalf("ottla failed to start; see its error above: %v", err)
	}
	return started
}

func TestGroupReadsRecord(t *testing.T) {
	ottla := startOttla(t, "--topic", "orders")
	client, err := kgo.NewClient(kgo.SeedBrokers(ottla.Kafka), kgo.ConsumerGroup("test"), kgo.ConsumeTopics("orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	if err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("hello")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	fetches := client.PollFetches(ctx)
	if records := fetches.Records(); len(records) != 1 || string(records[0].Value) != "hello" {
		t.Fatalf("got %v, error %v", records, fetches.Err())
	}
}

// Runs the unmodified modules of Testcontainers for Go with the name of our image: each starts a broker, writes a record and
// reads it.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/modules/kafka"
	"github.com/testcontainers/testcontainers-go/modules/redpanda"
	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	fmt.Println(`{"client":"Testcontainers for Go","version":"0.45.0"}`)
	image := os.Args[1]
	fine := check("Go: kafka.Run", func(ctx context.Context) (testcontainers.Container, string, error) {
		container, err := kafka.Run(ctx, image, kafka.WithClusterID("test"))
		if err != nil {
			return container, "", err
		}
		brokers, err := container.Brokers(ctx)
		return container, strings.Join(brokers, ","), err
	})
	fine = check("Go: redpanda.Run", func(ctx context.Context) (testcontainers.Container, string, error) {
		container, err := redpanda.Run(ctx, image)
		if err != nil {
			return container, "", err
		}
		broker, err := container.KafkaSeedBroker(ctx)
		return container, broker, err
	}) && fine
	if !fine {
		os.Exit(1)
	}
}

// A starter starts a container and returns the addresses of its brokers, separated by commas.
type starter func(ctx context.Context) (testcontainers.Container, string, error)

func check(test string, start starter) bool {
	begin := time.Now()
	err := startWriteAndRead(start)
	line := map[string]any{
		"area":         "network",
		"test":         test,
		"passed":       err == nil,
		"milliseconds": time.Since(begin).Milliseconds(),
	}
	if err != nil {
		line["message"] = err.Error()
	}
	text, _ := json.Marshal(line)
	fmt.Println(string(text))
	return err == nil
}

func startWriteAndRead(start starter) (failure error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	container, brokers, err := start(ctx)
	defer func() {
		if err := testcontainers.TerminateContainer(container); failure == nil {
			failure = err
		}
	}()
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(brokers, ",")...),
		kgo.AllowAutoTopicCreation(),
		kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	record := &kgo.Record{Topic: "orders", Value: []byte("hello")}
	if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
		return err
	}
	for ctx.Err() == nil {
		for _, read := range client.PollFetches(ctx).Records() {
			if string(read.Value) == "hello" {
				return nil
			}
		}
	}
	return fmt.Errorf("the record never came")
}

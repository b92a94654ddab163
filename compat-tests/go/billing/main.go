// The service of the suite running-apps. Arguments: a client, and none, group, seek or assigned.
package main

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

type sender func(topic string, value []byte)

const group = "billing"

func (send sender) handle(value []byte) error {
	if strings.HasPrefix(string(value), "poison") {
		return errors.New("the order is poison")
	}
	if strings.HasPrefix(string(value), "free") {
		return nil
	}
	send("invoices", value)
	time.Sleep(400 * time.Millisecond)
	send("mails", value)
	return nil
}

func (sender) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (sender) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (send sender) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		if send.handle(message.Value) == nil {
			session.MarkMessage(message, "")
		}
	}
	return nil
}

type seeker struct {
	sender
	client sarama.Client
}

func (it seeker) Setup(session sarama.ConsumerGroupSession) error {
	session.MarkOffset("orders", 0, must(it.client.GetOffset("orders", 0, sarama.OffsetNewest)), "")
	return nil
}

func withSarama(brokers []string, mode string) {
	producer := must(sarama.NewSyncProducer(brokers, nil))
	send := sender(func(topic string, value []byte) {
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.ByteEncoder(value)})
		must(0, err)
	})
	if mode == "assigned" {
		consumer := must(sarama.NewConsumer(brokers, nil))
		for message := range must(consumer.ConsumePartition("orders", 0, sarama.OffsetNewest)).Messages() {
			send.handle(message.Value)
		}
		return
	}
	consumer := must(sarama.NewConsumerGroup(brokers, group, nil))
	var handler sarama.ConsumerGroupHandler = send
	if mode == "seek" {
		handler = seeker{send, must(sarama.NewClient(brokers, nil))}
	}
	for {
		must(0, consumer.Consume(context.Background(), []string{"orders"}, handler))
	}
}

func withFranz(brokers []string, mode string) {
	type offsets = map[string]map[int32]kgo.Offset
	end := offsets{"orders": {0: kgo.NewOffset().AtEnd()}}
	toEnd := func(context.Context, offsets) (offsets, error) { return end, nil }
	options := append(map[string][]kgo.Opt{
		"none":     {kgo.ConsumeTopics("orders")},
		"group":    {kgo.ConsumeTopics("orders"), kgo.ConsumerGroup(group)},
		"seek":     {kgo.ConsumeTopics("orders"), kgo.ConsumerGroup(group), kgo.AdjustFetchOffsetsFn(toEnd)},
		"assigned": {kgo.ConsumePartitions(end)},
	}[mode], kgo.SeedBrokers(brokers...))
	client, ctx := must(kgo.NewClient(options...)), context.Background()
	send := sender(func(topic string, value []byte) {
		must(client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: value}).First())
	})
	for {
		client.PollFetches(ctx).EachRecord(func(record *kgo.Record) { send.handle(record.Value) })
	}
}

func withKafkaGo(brokers []string, mode string) {
	config := kafka.ReaderConfig{Brokers: brokers, Topic: "orders"}
	if mode == "group" {
		config.GroupID = group
	}
	reader := kafka.NewReader(config)
	writer, ctx := &kafka.Writer{Addr: kafka.TCP(brokers...)}, context.Background()
	send := sender(func(topic string, value []byte) {
		must(0, writer.WriteMessages(ctx, kafka.Message{Topic: topic, Value: value}))
	})
	commit := func(kafka.Message) {}
	if mode == "seek" {
		// A reader with a group cannot seek, so the member has a reader without one.
		member := kafka.ConsumerGroupConfig{ID: group, Brokers: brokers, Topics: []string{"orders"}}
		generation := must(must(kafka.NewConsumerGroup(member)).Next(ctx))
		must(0, reader.SetOffset(kafka.LastOffset))
		commit = func(message kafka.Message) {
			must(0, generation.CommitOffsets(map[string]map[int]int64{"orders": {0: message.Offset + 1}}))
		}
	}
	for {
		message := must(reader.ReadMessage(ctx))
		send.handle(message.Value)
		commit(message)
	}
}

func main() {
	run := map[string]func([]string, string){"franz-go": withFranz, "sarama": withSarama, "kafka-go": withKafkaGo}[os.Args[1]]
	run(strings.Split(os.Getenv("KAFKA_BROKERS"), ","), os.Args[2])
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// The service of the suite running-apps. Arguments: a client, and a group if it has one.
package main

import (
	"context"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

type sender func(topic string, value []byte)

func (send sender) handle(value []byte) {
	send("invoices", value)
	time.Sleep(400 * time.Millisecond)
	send("mails", value)
}

func (sender) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (sender) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (send sender) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		send.handle(message.Value)
		session.MarkMessage(message, "")
	}
	return nil
}

func withSarama(brokers []string, group string) {
	producer := must(sarama.NewSyncProducer(brokers, nil))
	send := sender(func(topic string, value []byte) {
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.ByteEncoder(value)})
		must(0, err)
	})
	if group == "" {
		consumer := must(sarama.NewConsumer(brokers, nil))
		for message := range must(consumer.ConsumePartition("orders", 0, sarama.OffsetNewest)).Messages() {
			send.handle(message.Value)
		}
		return
	}
	consumer := must(sarama.NewConsumerGroup(brokers, group, nil))
	for {
		must(0, consumer.Consume(context.Background(), []string{"orders"}, send))
	}
}

func withFranz(brokers []string, group string) {
	options := []kgo.Opt{kgo.SeedBrokers(brokers...), kgo.ConsumeTopics("orders")}
	if group != "" {
		options = append(options, kgo.ConsumerGroup(group))
	}
	client, ctx := must(kgo.NewClient(options...)), context.Background()
	send := sender(func(topic string, value []byte) {
		must(client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: value}).First())
	})
	for {
		client.PollFetches(ctx).EachRecord(func(record *kgo.Record) { send.handle(record.Value) })
	}
}

func withKafkaGo(brokers []string, group string) {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, Topic: "orders", GroupID: group})
	writer, ctx := &kafka.Writer{Addr: kafka.TCP(brokers...)}, context.Background()
	send := sender(func(topic string, value []byte) {
		must(0, writer.WriteMessages(ctx, kafka.Message{Topic: topic, Value: value}))
	})
	for {
		send.handle(must(reader.ReadMessage(ctx)).Value)
	}
}

func main() {
	run := map[string]func([]string, string){"franz-go": withFranz, "sarama": withSarama, "kafka-go": withKafkaGo}[os.Args[1]]
	run(strings.Split(os.Getenv("KAFKA_BROKERS"), ","), strings.Join(os.Args[2:], ""))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// The program that chaos/chaos.ts describes, with the client for Go that its argument names.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"ottla.compat/chaos/jobs"
)

const count = 12

var background = context.Background()

func must[T any](value T, err error) T { return jobs.Must(value, err) }

func main() {
	clients := map[string]func([]string, string){"franz-go": franz, "sarama": withSarama, "kafka-go": kafkaGo}
	jobs.Serve(func(job jobs.Job) {
		admin := must(kgo.NewClient(kgo.SeedBrokers(job.Servers...)))
		must(kadm.NewClient(admin).CreateTopics(background, 3, -1, nil, "in", "out"))
		admin.Close()
		clients[os.Args[1]](job.Servers, job.Mode)
	}, "done")
}

func kafkaGo(servers []string, mode string) {
	// The default transport is shared by all writers of the process, and so by all jobs.
	transport := &kafka.Transport{}
	defer transport.CloseIdleConnections()
	writer := &kafka.Writer{Addr: kafka.TCP(servers...), Transport: transport, Balancer: &kafka.Hash{},
		RequiredAcks: kafka.RequireAll, BatchTimeout: time.Millisecond, AllowAutoTopicCreation: true}
	defer writer.Close()
	send := func(topic string, key, value []byte) {
		record := kafka.Message{Topic: topic, Key: key, Value: value}
		err := writer.WriteMessages(background, record)
		// The writer does not wait for a new topic to be listed.
		for ; errors.Is(err, kafka.UnknownTopicOrPartition); err = writer.WriteMessages(background, record) {
			time.Sleep(250 * time.Millisecond)
		}
		must(0, err)
	}
	for n := range count {
		send("in", fmt.Append(nil, "k", n%4), fmt.Append(nil, n))
	}
	config := kafka.ReaderConfig{Brokers: servers, GroupID: "copier", Topic: "in",
		MaxWait: time.Second, JoinGroupBackoff: time.Second}
	if mode == "auto" {
		config.CommitInterval = time.Second
	}
	reader := kafka.NewReader(config)
	defer reader.Close()
	for copied := map[string]bool{}; len(copied) < count; {
		record := must(reader.FetchMessage(background))
		if !copied[string(record.Value)] {
			send("out", record.Key, record.Value)
		}
		copied[string(record.Value)] = true
		// After a failed commit the records come again.
		_ = reader.CommitMessages(background, record)
	}
}

func franz(servers []string, mode string) {
	seeds := kgo.SeedBrokers(servers...)
	writer := must(kgo.NewClient(seeds))
	defer writer.Close()
	for n := range count {
		record := &kgo.Record{Topic: "in", Key: fmt.Append(nil, "k", n%4), Value: fmt.Append(nil, n)}
		must(writer.ProduceSync(background, record).First())
	}
	options := []kgo.Opt{seeds, kgo.ConsumerGroup("copier"), kgo.ConsumeTopics("in")}
	copied := map[string]bool{}
	copyOf := func(r *kgo.Record) *kgo.Record { return &kgo.Record{Topic: "out", Key: r.Key, Value: r.Value} }
	if mode == "transaction" {
		session := must(kgo.NewGroupTransactSession(append(options, kgo.TransactionalID("copier"))...))
		defer session.Close()
		for len(copied) < count {
			records := session.PollFetches(background).Records()
			must(0, session.Begin())
			for _, record := range records {
				must(session.ProduceSync(background, copyOf(record)).First())
			}
			if must(session.End(background, kgo.TryCommit)) {
				for _, record := range records {
					copied[string(record.Value)] = true
				}
			}
		}
		return
	}
	reader := must(kgo.NewClient(append(options, kgo.DisableAutoCommit())...))
	defer reader.Close()
	for len(copied) < count {
		for _, record := range reader.PollFetches(background).Records() {
			if !copied[string(record.Value)] {
				must(writer.ProduceSync(background, copyOf(record)).First())
			}
			copied[string(record.Value)] = true
			// After a failed commit the records come again.
			_ = reader.CommitRecords(background, record)
		}
	}
}

type handler struct {
	records chan *sarama.ConsumerMessage
	handled chan bool
}

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (h handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for record := range claim.Messages() {
		h.records <- record
		<-h.handled
		session.MarkMessage(record, "")
		session.Commit()
	}
	return nil
}

func withSarama(servers []string, _ string) {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	producer := must(sarama.NewSyncProducer(servers, config))
	defer producer.Close()
	send := func(topic, key, value string) {
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{
			Topic: topic, Key: sarama.StringEncoder(key), Value: sarama.StringEncoder(value)})
		must(0, err)
	}
	for n := range count {
		send("in", fmt.Sprint("k", n%4), fmt.Sprint(n))
	}
	group := must(sarama.NewConsumerGroup(servers, "copier", config))
	defer group.Close()
	running, stop := context.WithCancel(background)
	h := handler{make(chan *sarama.ConsumerMessage), make(chan bool)}
	go func() {
		copied := map[string]bool{}
		for record := range h.records {
			if !copied[string(record.Value)] {
				send("out", string(record.Key), string(record.Value))
			}
			if copied[string(record.Value)] = true; len(copied) == count {
				stop()
			}
			h.handled <- true
		}
	}()
	for running.Err() == nil {
		if err := group.Consume(running, []string{"in"}, h); running.Err() == nil {
			must(0, err)
		}
	}
}

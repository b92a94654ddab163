// The consumer that chaos/consumers.ts describes, with the client for Go that its argument names.
package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
	"ottla.compat/chaos/jobs"
)

var background = context.Background()

func main() {
	clients := map[string]func(jobs.Job){"franz-go": franz, "sarama": withSarama, "kafka-go": kafkaGo}
	jobs.Serve(clients[os.Args[1]], "stopped")
}

func isAutomatic(job jobs.Job) bool { return job.Mode == "auto" || job.Mode == "latest" }
func isManual(job jobs.Job) bool    { return !isAutomatic(job) && job.Mode != "never" }

func sayAssigned(job jobs.Job, partitions []int32) {
	job.Say("assigned", strings.ReplaceAll(strings.Trim(fmt.Sprint(partitions), "[]"), " ", ","))
}

func franzOptions(job jobs.Job) []kgo.Opt {
	var held []int32
	gain := func(_ context.Context, _ *kgo.Client, changed map[string][]int32) {
		held = append(held, changed[job.Topic]...)
		sayAssigned(job, held)
	}
	lose := func(_ context.Context, _ *kgo.Client, changed map[string][]int32) {
		held = slices.DeleteFunc(held, func(each int32) bool { return slices.Contains(changed[job.Topic], each) })
		sayAssigned(job, held)
	}
	options := []kgo.Opt{kgo.SeedBrokers(job.Servers...), kgo.ConsumerGroup(job.Group), kgo.ConsumeTopics(job.Topic)}
	// A callback for revoked partitions would replace the default one, which commits.
	if !isAutomatic(job) {
		options = append(options, kgo.DisableAutoCommit(),
			kgo.OnPartitionsAssigned(gain), kgo.OnPartitionsRevoked(lose), kgo.OnPartitionsLost(lose))
	}
	switch job.Mode {
	case "latest":
		return append(options, kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	case "static":
		return append(options, kgo.InstanceID("one"))
	case "kip-848":
		return append(options, kgo.ServerSideBalancer())
	case "transaction":
		return append(options, kgo.TransactionalID(job.Group))
	}
	return options
}

func franz(job jobs.Job) {
	each := func(poll func(context.Context) kgo.Fetches, finish func([]*kgo.Record)) {
		for job.Running.Err() == nil {
			fetches := poll(job.Running)
			if err := fetches.Err(); err != job.Running.Err() {
				jobs.Must(0, err)
			}
			fetches.EachRecord(func(record *kgo.Record) { job.Say("record", record.Partition, record.Offset) })
			if !fetches.Empty() {
				finish(fetches.Records())
			}
		}
	}
	if job.Mode == "transaction" {
		session := jobs.Must(kgo.NewGroupTransactSession(franzOptions(job)...))
		defer session.Close()
		each(session.PollFetches, func(records []*kgo.Record) {
			jobs.Must(0, session.Begin())
			for _, record := range records {
				jobs.Must(session.ProduceSync(background, &kgo.Record{Topic: "out", Key: record.Key, Value: record.Value}).First())
			}
			jobs.Must(session.End(background, kgo.TryCommit))
		})
		return
	}
	client := jobs.Must(kgo.NewClient(franzOptions(job)...))
	defer client.Close()
	each(client.PollFetches, func([]*kgo.Record) {
		if isManual(job) {
			jobs.Must(0, client.CommitUncommittedOffsets(background))
		}
	})
}

type handler struct{ jobs.Job }

func (h handler) Setup(session sarama.ConsumerGroupSession) error {
	sayAssigned(h.Job, session.Claims()[h.Topic])
	return nil
}

func (h handler) Cleanup(sarama.ConsumerGroupSession) error {
	sayAssigned(h.Job, nil)
	return nil
}

func (h handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for record := range claim.Messages() {
		h.Say("record", record.Partition, record.Offset)
		if h.Mode != "never" {
			session.MarkMessage(record, "")
		}
		if isManual(h.Job) {
			session.Commit()
		}
	}
	return nil
}

func withSarama(job jobs.Job) {
	config := sarama.NewConfig()
	config.Consumer.Offsets.AutoCommit.Enable = isAutomatic(job)
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	switch job.Mode {
	case "latest":
		config.Consumer.Offsets.Initial = sarama.OffsetNewest
	case "cooperative":
		config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{sarama.NewBalanceStrategyCooperativeSticky()}
	case "static":
		config.Consumer.Group.InstanceId = "one"
	}
	group := jobs.Must(sarama.NewConsumerGroup(job.Servers, job.Group, config))
	defer group.Close()
	for job.Running.Err() == nil {
		if err := group.Consume(job.Running, []string{job.Topic}, handler{job}); job.Running.Err() == nil {
			jobs.Must(0, err)
		}
	}
}

func kafkaGo(job jobs.Job) {
	config := kafka.ReaderConfig{Brokers: job.Servers, GroupID: job.Group, Topic: job.Topic}
	if job.Mode == "latest" {
		config.StartOffset = kafka.LastOffset
	}
	reader := kafka.NewReader(config)
	defer reader.Close()
	read := reader.FetchMessage
	if isAutomatic(job) {
		read = reader.ReadMessage
	}
	for {
		record, err := read(job.Running)
		if err != nil && job.Running.Err() != nil {
			return
		}
		jobs.Must(0, err)
		job.Say("record", record.Partition, record.Offset)
		if isManual(job) {
			jobs.Must(0, reader.CommitMessages(background, record))
		}
	}
}

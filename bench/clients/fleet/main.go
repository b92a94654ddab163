// The clients of crowd-failover.ts: producers and members of groups, of franz-go and of sarama.
// For each line of input it prints a report as JSON, and it ends with its input.
//
//	fleet ADDRESS CLIENTS TOPIC…
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"math/rand"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// A producer sends one record in this time.
	period = 5 * time.Second
	// The clients start one after the other, as a fleet that has grown.
	startGap = 20 * time.Millisecond
	// These clients share a topic: half of them produce, and half are one group.
	teamSize = 8
)

var (
	ctx     = context.Background()
	brokers []string

	mutex sync.Mutex
	// The producers that were acknowledged, and the groups that got a record, since the last "reset".
	served = map[string]bool{}
	since  time.Time
	// What clients have told their applications, by whether they recover from it by themselves.
	passing, fatal = map[string]int{}, map[string]int{}
)

func main() {
	brokers = strings.Split(os.Args[1], ",")
	teams, topics := must(strconv.Atoi(os.Args[2]))/teamSize, os.Args[3:]
	go func() {
		for index := range teams * teamSize {
			team := index / teamSize
			kinds := [2][2]func(name, topic string){{franzMember, franzProducer}, {saramaMember, saramaProducer}}
			names := [2]string{fmt.Sprint("group-", team), fmt.Sprint("producer-", index)}
			go kinds[team%2][index%2](names[index%2], topics[team%len(topics)])
			time.Sleep(startGap)
		}
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		mutex.Lock()
		if lines.Text() == "reset" {
			served, since = map[string]bool{}, time.Now()
		}
		waiting := teams*(teamSize/2+1) - len(served)
		fmt.Println(string(must(json.Marshal(map[string]any{"waiting": waiting, "passing": passing, "fatal": fatal}))))
		mutex.Unlock()
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// noteRecord is for a record that was made at this time, and has been acknowledged or consumed.
func noteRecord(name string, made time.Time) {
	mutex.Lock()
	defer mutex.Unlock()
	if made.After(since) {
		served[name] = true
	}
}

func noteError(who string, err error, isFatal bool) {
	mutex.Lock()
	defer mutex.Unlock()
	// The innermost error names no partition or port, so there are few kinds.
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	counts := passing
	if isFatal {
		counts = fatal
	}
	counts[fmt.Sprintf("%s: %.100v", who, err)]++
}

// endsMember reports whether a broker has answered an error that no retry and no new join mends.
func endsMember(err error) bool {
	var ofSarama sarama.KError
	if errors.As(err, &ofSarama) {
		err = kerr.ErrorForCode(int16(ofSarama))
	}
	var answered *kerr.Error
	var loss *kgo.ErrDataLoss
	if !errors.As(err, &answered) {
		return errors.As(err, &loss)
	}
	switch answered {
	case kerr.RebalanceInProgress, kerr.IllegalGeneration, kerr.UnknownMemberID, kerr.FencedLeaderEpoch:
		return false
	}
	return !answered.Retriable
}

// produce calls `send` in each period. A record that a client gives up is a fatal error.
func produce(who, name string, send func() error) {
	for time.Sleep(time.Duration(rand.Int63n(int64(period)))); ; time.Sleep(period) {
		made := time.Now()
		if err := send(); err != nil {
			noteError(who, err, true)
		} else {
			noteRecord(name, made)
		}
	}
}

func franzProducer(name, topic string) {
	client := must(kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic(topic)))
	produce("franz-go producer", name, func() error {
		return client.ProduceSync(ctx, kgo.KeyStringRecord(fmt.Sprint(rand.Int()), name)).FirstErr()
	})
}

func franzMember(group, topic string) {
	client := must(kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic)))
	for {
		fetches := client.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) { noteError("franz-go member", err, endsMember(err)) })
		fetches.EachRecord(func(record *kgo.Record) { noteRecord(group, record.Timestamp) })
	}
}

// saramaConfig keeps the default of asking for all topics. By default, sarama would give a record
// up after 0.3 s, which is shorter than the failover of any broker.
func saramaConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Producer.RequiredAcks, config.Producer.Return.Successes = sarama.WaitForAll, true
	config.Producer.Retry.Max, config.Producer.Retry.Backoff = 120, time.Second
	config.Consumer.Return.Errors = true
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	return config
}

func saramaProducer(name, topic string) {
	producer := must(sarama.NewSyncProducer(brokers, saramaConfig()))
	produce("sarama producer", name, func() error {
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(name)})
		return err
	})
}

func saramaMember(group, topic string) {
	member := must(sarama.NewConsumerGroup(brokers, group, saramaConfig()))
	go func() {
		for err := range member.Errors() {
			noteError("sarama member", err, endsMember(err))
		}
	}()
	for {
		if err := member.Consume(ctx, []string{topic}, saramaHandler(group)); err != nil {
			noteError("sarama member", err, endsMember(err))
			time.Sleep(time.Second)
		}
	}
}

type saramaHandler string

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (group saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		noteRecord(string(group), message.Timestamp)
		session.MarkMessage(message, "")
	}
	return nil
}

// The producer that chaos/producers.ts describes, with the client for Go that its argument names.
package main

import (
	"context"
	"errors"
	"os"
	"strconv"
	"sync"
	"time"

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

type record struct {
	key    []byte
	value  []byte
	report func(error)
}

func newRecord(job jobs.Job, number int) record {
	start := time.Now()
	return record{[]byte(strconv.Itoa(number % 12)), []byte(strconv.Itoa(number)), func(err error) {
		if err != nil {
			job.Say("failed", number, time.Since(start).Milliseconds(), err)
		} else {
			job.Say("written", number, time.Since(start).Milliseconds())
		}
	}}
}

func sendNumbers(job jobs.Job, send func([]record)) {
	for first := 0; job.Running.Err() == nil; first += 6 {
		var records []record
		for index := range 6 {
			records = append(records, newRecord(job, first+index))
		}
		send(records)
		time.Sleep(250 * time.Millisecond)
	}
}

func franz(job jobs.Job) {
	client := jobs.Must(kgo.NewClient(kgo.SeedBrokers(job.Servers...)))
	defer client.Close()
	sendNumbers(job, func(records []record) {
		for _, each := range records {
			client.Produce(background, &kgo.Record{Topic: job.Topic, Key: each.key, Value: each.value},
				func(_ *kgo.Record, err error) { each.report(err) })
		}
	})
	jobs.Must(0, client.Flush(background))
}

func withSarama(job jobs.Job) {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	producer := jobs.Must(sarama.NewAsyncProducer(job.Servers, config))
	var reports sync.WaitGroup
	reports.Go(func() {
		for message := range producer.Successes() {
			message.Metadata.(record).report(nil)
		}
	})
	reports.Go(func() {
		for failure := range producer.Errors() {
			failure.Msg.Metadata.(record).report(failure.Err)
		}
	})
	sendNumbers(job, func(records []record) {
		for _, each := range records {
			producer.Input() <- &sarama.ProducerMessage{
				Topic: job.Topic, Key: sarama.ByteEncoder(each.key), Value: sarama.ByteEncoder(each.value), Metadata: each,
			}
		}
	})
	producer.AsyncClose()
	reports.Wait()
}

// A Writer blocks for a second in each call, while it waits for a full batch. Its default balancer
// ignores keys, which would leave no order to check.
func kafkaGo(job jobs.Job) {
	writer := &kafka.Writer{Addr: kafka.TCP(job.Servers...), Topic: job.Topic, Balancer: &kafka.Hash{}}
	defer writer.Close()
	sendNumbers(job, func(records []record) {
		var messages []kafka.Message
		for _, each := range records {
			messages = append(messages, kafka.Message{Key: each.key, Value: each.value})
		}
		err := writer.WriteMessages(background, messages...)
		ofEach, isOfEach := errors.AsType[kafka.WriteErrors](err)
		for index, each := range records {
			if isOfEach {
				err = ofEach[index]
			}
			each.report(err)
		}
	})
}

package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	round         = 5 * time.Second
	ticksPerRound = 250
)

// steady writes a record in each round to each partition of the new topics whose names begin with
// TOPIC, until its input ends. For each line of input it waits until all records so far are
// acknowledged, and prints the longest wait in seconds since the last line. A record that is lost or
// repeated shows in the offsets of later ones.
func steady() figures {
	// The pause between attempts is that of Java and librdkafka. They also retry if a node ends before
	// its first response, which franz-go takes for a lack of TLS.
	producer := connect(kgo.MaxBufferedRecords(1<<22), kgo.AlwaysRetryEOF(), kgo.RetryBackoffFn(func(int) time.Duration {
		return 100 * time.Millisecond
	}))
	var places []kadm.PartitionDetail
	must(kadm.NewClient(producer).ListTopics(ctx)).EachPartition(func(each kadm.PartitionDetail) {
		if strings.HasPrefix(each.Topic, topic) {
			places = append(places, each)
		}
	})
	var lock sync.Mutex
	var longest time.Duration
	pending := new(sync.WaitGroup)
	send := func(place kadm.PartitionDetail, number int) {
		lock.Lock()
		own, began := pending, time.Now()
		own.Add(1)
		lock.Unlock()
		record := numbered(int(place.Partition), int64(number))
		record.Topic = place.Topic
		producer.Produce(ctx, record, func(record *kgo.Record, err error) {
			checkOffset(record, err)
			lock.Lock()
			longest = max(longest, time.Since(began))
			lock.Unlock()
			own.Done()
		})
	}
	go func() {
		ticks := time.Tick(round / ticksPerRound)
		for tick := 0; ; tick++ {
			<-ticks
			for at := tick % ticksPerRound; at < len(places); at += ticksPerRound {
				send(places[at], tick/ticksPerRound)
			}
		}
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		lock.Lock()
		earlier := pending
		pending = new(sync.WaitGroup)
		lock.Unlock()
		earlier.Wait()
		lock.Lock()
		fmt.Println(longest.Seconds())
		longest = 0
		lock.Unlock()
	}
	return figures{}
}

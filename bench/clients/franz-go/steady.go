package main

import (
	"bufio"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const ticksPerRound = 50

// steady writes a record to each partition every second, until its input ends. For each line of
// input it waits until all records so far are acknowledged, and prints the longest wait in seconds
// since the last line. A record that is lost or repeated shows in the offsets of later ones.
func steady() figures {
	next := endOffsets()
	// The pause between attempts is that of Java and librdkafka.
	producer := connect(kgo.MaxBufferedRecords(1<<22), kgo.RetryBackoffFn(func(int) time.Duration {
		return 100 * time.Millisecond
	}))
	var lock sync.Mutex
	var longest time.Duration
	pending := new(sync.WaitGroup)
	send := func(partition int) {
		lock.Lock()
		own, began := pending, time.Now()
		own.Add(1)
		lock.Unlock()
		producer.Produce(ctx, numbered(partition, next[partition]), func(record *kgo.Record, err error) {
			checkOffset(record, err)
			lock.Lock()
			longest = max(longest, time.Since(began))
			lock.Unlock()
			own.Done()
		})
		next[partition]++
	}
	go func() {
		ticks := time.Tick(time.Second / ticksPerRound)
		for tick := 0; ; tick++ {
			<-ticks
			for partition := tick % ticksPerRound; partition < len(next); partition += ticksPerRound {
				send(partition)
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

package main

import (
	"fmt"
	"math/rand"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// In a history, the timestamps of a partition rise by `stepMs` after every `stepRecords`.
	firstMs     = 1_700_000_000_000
	stepMs      = 2
	stepRecords = 50

	livePeriod = 5 * time.Millisecond
)

// history fills an empty topic. It flushes by itself, so that all brokers get the same batches.
func history() figures {
	partitions := len(endOffsets())
	producer := connect(kgo.ManualFlushing())
	m := startMeter()
	for offset := range maxRecords / int64(partitions) {
		for partition := range partitions {
			record := numbered(partition, offset)
			record.Timestamp = time.UnixMilli(firstMs + offset/stepRecords*stepMs)
			producer.Produce(ctx, record, checkOffset)
		}
		if offset%512 == 0 {
			check(producer.Flush(ctx))
		}
	}
	check(producer.Flush(ctx))
	m.add(maxRecords, m.began)
	return m.stop()
}

// replay lets each client read a history again and again. The latency is that of a poll.
func replay() figures {
	ends := endOffsets()
	m := startMeter()
	eachClient(func(int) {
		for m.hasTime() {
			next := make([]int64, len(ends))
			consumer := consumerAt(next)
			for m.hasTime() && !slices.Equal(next, ends) {
				began := time.Now()
				m.add(poll(consumer, next), began)
			}
			consumer.Close()
		}
	})
	return m.stop()
}

// byTime asks for the offsets of random times, in all partitions of a history at once.
func byTime() figures {
	ends, admins := endOffsets(), connectAdmins()
	result, _ := repeat(func(index int, _ int64) {
		ms := rand.Int63n((ends[0] - 1) / stepRecords * stepMs)
		step := (ms + stepMs - 1) / stepMs
		listed := must(admins[index].ListOffsetsAfterMilli(ctx, firstMs+ms, topic))
		check(listed.Error())
		for partition := range int32(len(ends)) {
			found := listed[topic][partition]
			expect("the offset of a time", found.Offset, step*stepRecords)
			expect("its timestamp", found.Timestamp, firstMs+step*stepMs)
		}
	})
	return result
}

// bulk sends at full speed, a batch to each partition in turn. The latency includes the wait in a
// buffer of 32 MiB, which is the default of Java's producer.
func bulk() figures {
	next := endOffsets()
	producer := connect(kgo.MaxBufferedBytes(32<<20), kgo.MaxBufferedRecords(1<<20))
	m := startMeter()
	for partition := 0; m.hasTime(); partition = (partition + 1) % len(next) {
		for range *batchBytes / *recordBytes {
			began := time.Now()
			producer.Produce(ctx, numbered(partition, next[partition]), func(record *kgo.Record, err error) {
				checkOffset(record, err)
				m.add(1, began)
			})
			next[partition]++
		}
	}
	check(producer.Flush(ctx))
	result := m.stop()
	for partition, end := range endOffsets() {
		expect("an end offset", end, next[partition])
	}
	return result
}

// live sends records to one partition at a fixed rate, and each client reads all of them. The
// latency counts from the time at which a record was due until a consumer has it.
func live() figures {
	first, producer := endOffsets()[0], connect()
	// The first record opens all connections, and does not count.
	checkOffset(producer.ProduceSync(ctx, numbered(0, first)).First())
	consumers := make([]*kgo.Client, *clients)
	eachClient(func(index int) {
		consumers[index] = consumerAt([]int64{first})
		for poll(consumers[index], []int64{first}) == 0 {
		}
	})
	m := startMeter()
	last := first + int64(duration/livePeriod)
	dueOf := func(offset int64) time.Time { return m.began.Add(time.Duration(offset-first) * livePeriod) }
	go func() {
		for offset := first + 1; offset <= last; offset++ {
			time.Sleep(time.Until(dueOf(offset)))
			producer.Produce(ctx, numbered(0, offset), checkOffset)
		}
	}()
	eachClient(func(index int) {
		for next := []int64{first + 1}; next[0] <= last; {
			from := next[0]
			for count := range poll(consumers[index], next) {
				m.add(1, dueOf(from+count))
			}
		}
	})
	check(producer.Flush(ctx))
	result := m.stop()
	eachClient(func(index int) { consumers[index].Close() })
	return result
}

// commits lets each client commit one offset after the other, for a group without members.
func commits() figures {
	admins := connectAdmins()
	result, counts := repeat(func(index int, count int64) {
		var offsets kadm.Offsets
		offsets.AddOffset(topic, 0, count+1, -1)
		check(admins[index].CommitAllOffsets(ctx, nameOf(index), offsets))
	})
	eachClient(func(index int) {
		stored := must(admins[index].FetchOffsets(ctx, nameOf(index)))
		expect("a committed offset", stored[topic][0].At, counts[index])
	})
	return result
}

// transactions lets each client commit transactions of one record to a partition of its own. It
// aborts the first, which a consumer with read_committed must not get.
func transactions() figures {
	starts := endOffsets()
	producers := make([]*kgo.Client, *clients)
	eachClient(func(index int) { producers[index] = connect(kgo.TransactionalID(nameOf(index))) })
	result, counts := repeat(func(index int, count int64) {
		check(producers[index].BeginTransaction())
		check(producers[index].ProduceSync(ctx, numbered(index, count)).FirstErr())
		check(producers[index].EndTransaction(ctx, count > 0))
	})
	consumer := consumerAt(starts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer consumer.Close()
	for next := slices.Repeat([]int64{1}, *clients); !slices.Equal(next, counts); {
		poll(consumer, next)
	}
	return result
}

func connectAdmins() []*kadm.Client {
	admins := make([]*kadm.Client, *clients)
	eachClient(func(index int) { admins[index] = kadm.NewClient(connect()) })
	return admins
}

// nameOf returns the group id or the transactional id of a client.
func nameOf(index int) string { return fmt.Sprint(topic, "-", index) }

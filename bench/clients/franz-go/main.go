// Runs one load of `npm run bench:kafka` with franz-go, and prints its figures as JSON. It fails if
// the broker gives a wrong result.
//
//	franz-go LOAD ADDRESS TOPIC SECONDS MAX_RECORDS [-FLAG=VALUE…]
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"flag"
	"log"
	"math/rand"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	clients     = flag.Int("clients", 1, "the number of clients that work at once")
	recordBytes = flag.Int("recordBytes", 1000, "the size of a value")
	batchBytes  = flag.Int("batchBytes", 1_000_000, "the limit on the size of a batch")
	certificate = flag.String("certificate", "", "the broker's certificate; switches TLS on")
	assigned    = flag.String("assigned", "", "the prefix of further topics for the consumer of round trips")

	ctx            = context.Background()
	address, topic string
	duration       time.Duration
	maxRecords     int64
	// Every value is its number in eight bytes, and then these bytes.
	filling []byte
)

func main() {
	address, topic = os.Args[2], os.Args[3]
	duration = must(time.ParseDuration(os.Args[4] + "s"))
	maxRecords = must(strconv.ParseInt(os.Args[5], 10, 64))
	check(flag.CommandLine.Parse(os.Args[6:]))
	filling = make([]byte, *recordBytes-8)
	must(rand.New(rand.NewSource(1)).Read(filling))
	loads := map[string]func() figures{
		"history": history, "replay": replay, "by-time": byTime,
		"bulk": bulk, "live": live, "commits": commits, "transactions": transactions,
		"round-trips": roundTrips, "comeback": comeback, "metadata": metadataBurst, "steady": steady,
	}
	check(json.NewEncoder(os.Stdout).Encode(loads[os.Args[1]]()))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func expect(what string, found, wanted int64) {
	if found != wanted {
		log.Fatalf("%s is %d instead of %d", what, found, wanted)
	}
}

// connect returns a client without compression or linger. It has acks=all and idempotence.
func connect(more ...kgo.Opt) *kgo.Client {
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(address, ",")...),
		kgo.DefaultProduceTopic(topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(int32(*batchBytes)),
		kgo.ProducerLinger(0),
		// A retry, as after CONCURRENT_TRANSACTIONS, would wait up to 5 s for new metadata.
		kgo.MetadataMinAge(10 * time.Millisecond),
	}
	if *certificate != "" {
		trusted := x509.NewCertPool()
		trusted.AppendCertsFromPEM(must(os.ReadFile(*certificate)))
		options = append(options, kgo.DialTLSConfig(&tls.Config{RootCAs: trusted}))
	}
	return must(kgo.NewClient(append(options, more...)...))
}

// endOffsets returns the end offset of each partition.
func endOffsets() []int64 {
	client := connect()
	defer client.Close()
	listed := must(kadm.NewClient(client).ListEndOffsets(ctx, topic))
	check(listed.Error())
	ends := make([]int64, len(listed[topic]))
	listed.Each(func(end kadm.ListedOffset) { ends[end.Partition] = end.Offset })
	return ends
}

// consumerAt returns a client that reads each partition from its offset on.
func consumerAt(offsets []int64, more ...kgo.Opt) *kgo.Client {
	starts := map[int32]kgo.Offset{}
	for partition, offset := range offsets {
		starts[int32(partition)] = kgo.NewOffset().At(offset)
	}
	return connect(append(more, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: starts}))...)
}

// poll checks the next records against the number that is next in each partition, and counts them.
func poll(consumer *kgo.Client, next []int64) int64 {
	fetches := consumer.PollFetches(ctx)
	check(fetches.Err())
	fetches.EachRecord(func(record *kgo.Record) {
		expect("the number of a record", numberOf(record), next[record.Partition])
		if !bytes.Equal(record.Value[8:], filling) {
			log.Fatalf("the value at offset %d has changed", record.Offset)
		}
		next[record.Partition]++
	})
	return int64(fetches.NumRecords())
}

func numbered(partition int, number int64) *kgo.Record {
	value := binary.BigEndian.AppendUint64(nil, uint64(number))
	return &kgo.Record{Partition: int32(partition), Value: append(value, filling...)}
}

func numberOf(record *kgo.Record) int64 {
	return int64(binary.BigEndian.Uint64(record.Value))
}

// checkOffset is for the acknowledgement of a record whose number is the offset that it must get.
func checkOffset(record *kgo.Record, err error) {
	check(err)
	expect("an acknowledged offset", record.Offset, numberOf(record))
}

// eachClient runs `work` for all clients at once, and waits for them.
func eachClient(work func(index int)) {
	var group sync.WaitGroup
	for index := range *clients {
		group.Go(func() { work(index) })
	}
	group.Wait()
}

// figures has the fields of `Sent` in order-clients.ts.
type figures map[string]float64

// A meter counts the work of a load, and keeps its latencies.
type meter struct {
	sync.Mutex
	began     time.Time
	cpuBefore float64
	records   int64
	latencies []time.Duration
}

func startMeter() *meter { return &meter{began: time.Now(), cpuBefore: cpuSeconds()} }

func (m *meter) hasTime() bool { return time.Since(m.began) < duration }

func (m *meter) add(records int64, since time.Time) {
	latency := time.Since(since)
	m.Lock()
	defer m.Unlock()
	m.records += records
	m.latencies = append(m.latencies, latency)
}

func (m *meter) stop() figures {
	result := figures{
		"records":    float64(m.records),
		"bytes":      float64(m.records) * float64(*recordBytes),
		"seconds":    time.Since(m.began).Seconds(),
		"cpuSeconds": cpuSeconds() - m.cpuBefore,
	}
	if m.records == 0 {
		log.Fatal("the load got nothing done")
	}
	slices.Sort(m.latencies)
	for name, share := range map[string]float64{"p50Ms": 0.5, "p99Ms": 0.99, "p999Ms": 0.999} {
		result[name] = 1000 * m.latencies[int(share*float64(len(m.latencies)))].Seconds()
	}
	return result
}

// repeat lets all clients repeat `step` until the time is over. The first step of each opens its
// connections, and does not count. It also returns how many steps each has made.
func repeat(step func(index int, count int64)) (figures, []int64) {
	eachClient(func(index int) { step(index, 0) })
	counts := make([]int64, *clients)
	m := startMeter()
	eachClient(func(index int) {
		for counts[index] = 1; m.hasTime(); counts[index]++ {
			began := time.Now()
			step(index, counts[index])
			m.add(1, began)
		}
	})
	return m.stop(), counts
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

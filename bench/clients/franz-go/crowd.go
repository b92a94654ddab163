package main

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Versions of Metadata that common clients send.
var metadataVersions = []int16{6, 8, 12, 13}

// roundTrips sends a record to one partition whenever the consumer has the one before it. With
// -assigned, the consumer also has all partitions of those topics.
func roundTrips() figures {
	next, producer := endOffsets(), connect()
	starts := map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(next[0])}}
	for _, each := range must(kmsg.NewPtrMetadataRequest().RequestWith(ctx, producer)).Topics {
		if *assigned != "" && strings.HasPrefix(*each.Topic, *assigned) {
			starts[*each.Topic] = map[int32]kgo.Offset{}
			for _, partition := range each.Partitions {
				starts[*each.Topic][partition.Partition] = kgo.NewOffset().At(0)
			}
		}
	}
	// The longest wait is that of Java's consumer.
	consumer := connect(kgo.ConsumePartitions(starts), kgo.FetchMaxWait(500*time.Millisecond))
	defer consumer.Close()
	trip := func(int, int64) {
		checkOffset(producer.ProduceSync(ctx, numbered(0, next[0])).First())
		for poll(consumer, next) == 0 {
		}
	}
	// The consumer opens its fetch sessions meanwhile.
	repeat(trip)
	result, _ := repeat(trip)
	return result
}

// comeback lets all clients connect at once, and follow a live topic from its end. The latency is
// the wait of a client for its first records.
func comeback() figures {
	var end, served atomic.Int64
	isOver := func() bool { return served.Load() == int64(*clients) }
	next, producer := endOffsets()[0], connect()
	acknowledged := func(record *kgo.Record, err error) {
		checkOffset(record, err)
		end.Store(record.Offset + 1)
	}
	acknowledged(producer.ProduceSync(ctx, numbered(0, next)).First())
	var producing sync.WaitGroup
	defer producing.Wait()
	producing.Go(func() {
		for ticks := time.Tick(livePeriod); !isOver(); <-ticks {
			next++
			producer.Produce(ctx, numbered(0, next), acknowledged)
		}
		check(producer.Flush(ctx))
	})
	m := startMeter()
	var result figures
	eachClient(func(int) {
		own := dial()
		defer own.Close()
		own.ask(kmsg.NewPtrApiVersionsRequest())
		own.ask(&kmsg.MetadataRequest{Version: 8, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}})
		offset := own.fetch(end.Load() - 1)
		m.add(1, m.began)
		if served.Add(1) == int64(*clients) {
			result = m.stop()
		}
		for !isOver() {
			offset = own.fetch(offset)
		}
	})
	return result
}

// metadataBurst lets all clients ask for all topics at once, and expects MAX_RECORDS partitions in
// each response. The latency is that of a bystander, which produces meanwhile.
func metadataBurst() figures {
	connections, responses := make([]bareConnection, *clients), make([][]byte, *clients)
	eachClient(func(index int) {
		connections[index] = dial()
		connections[index].ask(kmsg.NewPtrApiVersionsRequest())
	})
	versionOf := func(index int) int16 { return metadataVersions[index%len(metadataVersions)] }
	next, bystander := endOffsets()[0], connect()
	checkOffset(bystander.ProduceSync(ctx, numbered(0, next)).First())
	m := startMeter()
	var took atomic.Int64
	go func() {
		eachClient(func(index int) {
			responses[index] = connections[index].ask(&kmsg.MetadataRequest{Version: versionOf(index)})
		})
		took.Store(int64(time.Since(m.began)))
	}()
	for ; m.records == 0 || took.Load() == 0; time.Sleep(livePeriod) {
		next++
		began := time.Now()
		checkOffset(bystander.ProduceSync(ctx, numbered(0, next)).First())
		m.add(1, began)
	}
	result := m.stop()
	result["seconds"] = time.Duration(took.Load()).Seconds()
	for index, body := range responses {
		if first := index % len(metadataVersions); index > first {
			expect("the size of a response", int64(len(body)), int64(len(responses[first])))
		} else {
			checkMetadata(body, versionOf(index))
		}
	}
	return result
}

func checkMetadata(body []byte, version int16) {
	response := kmsg.MetadataResponse{Version: version}
	check(response.ReadFrom(body))
	found := 0
	for _, each := range response.Topics {
		found += len(each.Partitions)
	}
	expect("the number of listed partitions", int64(found), maxRecords)
}

// A bareConnection is cheap enough to stand for one of thousands of clients.
type bareConnection struct{ net.Conn }

func dial() bareConnection { return bareConnection{must(net.Dial("tcp", address))} }

// ask returns the body of the response.
func (c bareConnection) ask(request kmsg.Request) []byte {
	must(c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, request, 1)))
	head := make([]byte, 8)
	must(io.ReadFull(c, head))
	body := make([]byte, binary.BigEndian.Uint32(head)-4)
	must(io.ReadFull(c, body))
	if request.IsFlexible() {
		return body[1:]
	}
	return body
}

// fetch waits for records of partition 0, and returns the high watermark.
func (c bareConnection) fetch(offset int64) int64 {
	partitions := []kmsg.FetchRequestTopicPartition{{FetchOffset: offset, PartitionMaxBytes: 1 << 20}}
	request := kmsg.NewPtrFetchRequest()
	request.Version, request.MaxWaitMillis, request.MinBytes = 4, 500, 1
	request.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: partitions}}
	response := kmsg.FetchResponse{Version: request.Version}
	check(response.ReadFrom(c.ask(request)))
	partition := response.Topics[0].Partitions[0]
	check(kerr.ErrorForCode(partition.ErrorCode))
	return partition.HighWatermark
}

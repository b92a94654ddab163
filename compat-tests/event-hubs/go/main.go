// Azure's SDK for Go, on the nodes and hubs that sdks.ts describes.
package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	eh "github.com/Azure/azure-sdk-for-go/sdk/messaging/azeventhubs/v2"
	"github.com/coder/websocket"

	. "ottla.compat/checks"
)

type endpoint struct {
	connectionString string
	tls              *tls.Config
	dial             func(context.Context, eh.WebSocketConnParams) (net.Conn, error)
}

var (
	ctx      context.Context
	plain    = endpoint{connectionString: os.Getenv("PLAIN")}
	earliest = eh.StartPosition{Earliest: new(true)}
	// A retry outlasts its check, so a refusal passes only if the SDK takes it as final.
	retries  = eh.RetryOptions{RetryDelay: time.Hour, MaxRetryDelay: time.Hour}
	usedHubs = 0
)

// check gives its body a deadline and an empty hub.
func check(area, test string, body func(hub string)) {
	var cancel func()
	ctx, cancel = context.WithTimeout(context.Background(), Patience)
	defer cancel()
	usedHubs++
	Check(area, test, func() { body(fmt.Sprint("hub-", usedHubs)) })
}

func (e endpoint) producer(hub string) *eh.ProducerClient {
	options := eh.ProducerClientOptions{TLSConfig: e.tls, NewWebSocketConn: e.dial, RetryOptions: retries}
	return Get(eh.NewProducerClientFromConnectionString(e.connectionString, hub, &options))
}

func (e endpoint) reader(hub, partition string, from eh.PartitionClientOptions) *eh.PartitionClient {
	options := eh.ConsumerClientOptions{TLSConfig: e.tls, NewWebSocketConn: e.dial, RetryOptions: retries}
	client := Get(eh.NewConsumerClientFromConnectionString(e.connectionString, hub, "$Default", &options))
	return Get(client.NewPartitionClient(partition, &from))
}

func (e endpoint) read(hub, partition string, count int) []*eh.ReceivedEventData {
	return take(e.reader(hub, partition, eh.PartitionClientOptions{StartPosition: earliest}), count)
}

func (e endpoint) send(hub string, to *eh.EventDataBatchOptions, messages ...*eh.AMQPAnnotatedMessage) {
	producer := e.producer(hub)
	batch := Get(producer.NewEventDataBatch(ctx, to))
	for _, message := range messages {
		Must(batch.AddAMQPAnnotatedMessage(message, nil))
	}
	Must(producer.SendEventDataBatch(ctx, batch, nil))
	Must(producer.Close(ctx))
}

func take(reader *eh.PartitionClient, count int) (events []*eh.ReceivedEventData) {
	for len(events) < count {
		events = append(events, Get(reader.ReceiveEvents(ctx, min(count-len(events), 1000), nil))...)
	}
	return events
}

func data(body string) *eh.AMQPAnnotatedMessage {
	return &eh.AMQPAnnotatedMessage{Body: eh.AMQPAnnotatedMessageBody{Data: [][]byte{[]byte(body)}}}
}

func failsWith(text string) func(any, error) {
	return func(_ any, err error) {
		if err == nil || ctx.Err() != nil || !strings.Contains(err.Error(), text) {
			Fail("expected %s, not %v", text, err)
		}
	}
}

// The SDK always asks for wss://.
func (e endpoint) overWebSocket(scheme string) endpoint {
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: e.tls}}
	e.dial = func(ctx context.Context, to eh.WebSocketConnParams) (net.Conn, error) {
		options := websocket.DialOptions{Subprotocols: []string{"amqp"}, HTTPClient: client}
		socket, _, err := websocket.Dial(ctx, strings.Replace(to.Host, "wss", scheme, 1), &options)
		if err != nil {
			return nil, err
		}
		return websocket.NetConn(context.Background(), socket, websocket.MessageBinary), nil
	}
	return e
}

func main() {
	Announce("azeventhubs for Go", "2.0.2")
	toFirst := &eh.EventDataBatchOptions{PartitionID: new("0")}

	check("metadata", "properties of a hub and of its partitions", func(hub string) {
		producer := plain.producer(hub)
		found := Get(producer.GetEventHubProperties(ctx, nil))
		Equal([]any{hub, []string{"0", "1", "2", "3"}}, []any{found.Name, found.PartitionIDs})
		empty := Get(producer.GetPartitionProperties(ctx, "3", nil))
		Equal([]any{true, int64(-1)}, []any{empty.IsEmpty, empty.LastEnqueuedSequenceNumber})
		filled := Get(plain.producer("from-kafka").GetPartitionProperties(ctx, "0", nil))
		Equal(eh.PartitionProperties{
			EventHubName: "from-kafka", PartitionID: "0", LastEnqueuedOffset: "2",
			LastEnqueuedSequenceNumber: 2, LastEnqueuedOn: time.Unix(1.6e9+2, 0),
		}, filled)
	})

	check("produce", "a key has the partition that the other SDKs compute", func(hub string) {
		for key, partition := range map[string]string{"alice": "0", "bob": "2"} {
			plain.send(hub, &eh.EventDataBatchOptions{PartitionKey: &key}, data("v0"))
			plain.send(hub, &eh.EventDataBatchOptions{PartitionKey: &key}, data("v1"), data("v2"))
			for n, event := range plain.read(hub, partition, 3) {
				Equal([]string{key, fmt.Sprint("v", n)}, []string{*event.PartitionKey, string(event.Body)})
			}
		}
	})

	check("produce", "a batch that is filled to its limit with more than 5,000 events", func(hub string) {
		producer := plain.producer(hub)
		batch := Get(producer.NewEventDataBatch(ctx, &eh.EventDataBatchOptions{PartitionID: new("2")}))
		properties := func(n int32) map[string]any { return map[string]any{"n": n, "third": float64(n) / 3} }
		var err error
		for err == nil {
			err = batch.AddEventData(&eh.EventData{Properties: properties(batch.NumEvents())}, nil)
		}
		Equal([]any{eh.ErrEventDataTooLarge, true}, []any{err, batch.NumEvents() > 5000})
		Must(producer.SendEventDataBatch(ctx, batch, nil))
		for n, event := range plain.read(hub, "2", int(batch.NumEvents())) {
			Equal([]any{int64(n), properties(int32(n))}, []any{event.SequenceNumber, event.Properties})
		}
	})

	check("consume", "properties and bodies keep their types", func(hub string) {
		properties := map[string]any{}
		for _, value := range []any{
			true, nil, "12", []byte("12"), int8(-1), int16(2), int32(3), int64(math.MinInt64), uint8(4),
			uint16(5), uint32(0), uint64(math.MaxUint64), float32(0.1), 1.0, time.UnixMilli(1234),
		} {
			properties[fmt.Sprintf("%T", value)] = value
		}
		fields := &eh.AMQPAnnotatedMessageProperties{MessageID: uint64(7), Subject: new("s")}
		for n, body := range []eh.AMQPAnnotatedMessageBody{
			{Data: [][]byte{{1}, {2, 3}}},
			{Value: map[string]any{"a": []int32{1, 2}}},
			{Sequence: [][]any{{"a"}, {int8(1), true}}},
		} {
			plain.send(hub, toFirst, &eh.AMQPAnnotatedMessage{Body: body, Properties: fields, ApplicationProperties: properties})
			found := plain.read(hub, "0", n+1)[n].RawAMQPMessage
			Equal(body, found.Body)
			Equal(fields, found.Properties)
			Equal(properties, found.ApplicationProperties)
		}
	})

	check("consume", "records of a Kafka producer", func(string) {
		events := plain.read("from-kafka", "0", 3)
		Equal([][]byte{[]byte("no key"), nil, {0xff, 0}}, [][]byte{events[0].Body, events[1].Body, events[2].Body})
		Equal([]*string{nil, new("no value")}, []*string{events[0].PartitionKey, events[1].PartitionKey})
		Equal(map[string]any{"text": "grün", "binary": []byte{0xff, 0}}, events[0].Properties)
	})

	check("offsets", "a reader starts at an offset, a sequence number, a time or the end", func(hub string) {
		for _, start := range []eh.StartPosition{
			{Offset: new("0")}, {SequenceNumber: new(int64(0))}, {EnqueuedTime: new(time.Unix(1.6e9, 0))},
		} {
			for inclusive, first := range map[bool]string{true: "0", false: "1"} {
				start.Inclusive = inclusive
				reader := plain.reader("from-kafka", "0", eh.PartitionClientOptions{StartPosition: start})
				Equal(first, take(reader, 1)[0].Offset)
			}
		}
		// All three were stored after this time, whatever their producer's timestamps say.
		later := eh.StartPosition{EnqueuedTime: new(time.Unix(1.6e9+60, 0))}
		Equal("0", take(plain.reader("from-kafka", "0", eh.PartitionClientOptions{StartPosition: later}), 1)[0].Offset)
		plain.send(hub, toFirst, data("old"))
		reader := plain.reader(hub, "0", eh.PartitionClientOptions{StartPosition: eh.StartPosition{Latest: new(true)}})
		received := make(chan []*eh.ReceivedEventData, 1)
		go func() {
			events, _ := reader.ReceiveEvents(ctx, 1, nil)
			received <- events
		}()
		Until("a new event", func() bool {
			plain.send(hub, toFirst, data("new"))
			return len(received) > 0
		})
		Equal("new", string((<-received)[0].Body))
	})

	check("groups", "a higher owner level takes the partition", func(hub string) {
		owner := func(level *int64) *eh.PartitionClient {
			return plain.reader(hub, "0", eh.PartitionClientOptions{StartPosition: earliest, OwnerLevel: level})
		}
		plain.send(hub, toFirst, data("v0"))
		first, second := owner(new(int64(1))), owner(new(int64(2)))
		take(first, 1)
		take(second, 1)
		for _, reader := range []*eh.PartitionClient{first, owner(new(int64(1))), owner(nil)} {
			failsWith(string(eh.ErrorCodeOwnershipLost))(reader.ReceiveEvents(ctx, 1, nil))
		}
		plain.send(hub, toFirst, data("v1"))
		Equal("v1", string(take(second, 1)[0].Body))
	})

	check("metadata", "an unknown hub, an unknown partition and a wrong key", func(hub string) {
		failsWith("could not be found")(plain.producer("unknown").GetEventHubProperties(ctx, nil))
		failsWith("could not be found")(plain.producer("unknown").NewEventDataBatch(ctx, nil))
		failsWith("argument-out-of-range")(plain.reader(hub, "4", eh.PartitionClientOptions{}).ReceiveEvents(ctx, 1, nil))
		wrong := endpoint{connectionString: strings.Replace(plain.connectionString, "SAS_KEY_VALUE", "wrong", 1)}
		failsWith(string(eh.ErrorCodeUnauthorizedAccess))(wrong.producer(hub).NewEventDataBatch(ctx, nil))
	})

	// Without ServerName, the SDK expects the port in the name of the certificate.
	trust := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
	trust.RootCAs.AppendCertsFromPEM(Get(os.ReadFile(os.Getenv("CERTIFICATE"))))
	secured := endpoint{connectionString: os.Getenv("SECURED"), tls: trust}
	large := make([]byte, 900_000)
	Get(rand.Read(large))
	over := func(name string, e endpoint) {
		check("network", "an event of 900 KB over "+name, func(hub string) {
			e.send(hub, toFirst, data(string(large)))
			Equal(string(large), string(e.read(hub, "0", 1)[0].Body))
		})
	}
	over("TLS with a user", secured)
	over("WebSocket", plain.overWebSocket("ws"))
	over("WebSocket and TLS", secured.overWebSocket("wss"))
}

// The Go client of Google Pub/Sub on the Pub/Sub gateway.
package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"cloud.google.com/go/pubsub/v2"
	apiv1 "cloud.google.com/go/pubsub/v2/apiv1"
	pb "cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"github.com/googleapis/gax-go/v2/apierror"
	"google.golang.org/api/iterator"
	"google.golang.org/api/option"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	. "ottla.compat/checks"
)

var host = os.Getenv("PUBSUB_EMULATOR_HOST")

func main() {
	if host == "" {
		panic("without PUBSUB_EMULATOR_HOST, the client would call Google")
	}
	build, _ := debug.ReadBuildInfo()
	for _, module := range build.Deps {
		if module.Path == "cloud.google.com/go/pubsub/v2" {
			Announce("pubsub/v2 (Go)", strings.TrimPrefix(module.Version, "v"))
		}
	}
	client = Get(pubsub.NewClient(ctx, "default"))
	defer client.Close()
	administration()
	delivery()
	redelivery()
	seeking()
	Check("produce", "has messages checked against the revisions of a schema", schemas)
}

func administration() {
	topics, subscriptions := client.TopicAdminClient, client.SubscriptionAdminClient
	Check("admin", "creates, lists, changes and deletes topics and subscriptions", func() {
		topic, name := newPair(&pb.Subscription{})
		refused(codes.AlreadyExists, errorOf(topics.CreateTopic(ctx, &pb.Topic{Name: topic})))
		list := topics.ListTopicSubscriptions(ctx, &pb.ListTopicSubscriptionsRequest{Topic: topic})
		Equal(name, Get(list.Next()))
		Equal(iterator.Done, errorOf(list.Next()))
		changed := Get(subscriptions.UpdateSubscription(ctx, &pb.UpdateSubscriptionRequest{
			Subscription: &pb.Subscription{Name: name, Labels: map[string]string{"team": "a"}},
			UpdateMask:   &fieldmaskpb.FieldMask{Paths: []string{"labels"}},
		}))
		Equal([]any{"a", int32(10)}, []any{changed.Labels["team"], changed.AckDeadlineSeconds})
		Must(topics.DeleteTopic(ctx, &pb.DeleteTopicRequest{Topic: topic}))
		refused(codes.NotFound, publishWith(client.Publisher(topic), messagesOf("", "a")...))
	})
	Check("admin", "stops receiving when its subscription is deleted or detached", func() {
		topic, deleted := newPair(&pb.Subscription{})
		detached := subscribe(topic, &pb.Subscription{})
		publish(topic, messagesOf("", "a")...)
		one := start(client.Subscriber(deleted), (*pubsub.Message).Ack).await(1)
		two := start(client.Subscriber(detached), (*pubsub.Message).Ack).await(1)
		Must(subscriptions.DeleteSubscription(ctx, &pb.DeleteSubscriptionRequest{Subscription: deleted}))
		Get(topics.DetachSubscription(ctx, &pb.DetachSubscriptionRequest{Subscription: detached}))
		refused(codes.NotFound, <-one.ended)
		refused(codes.FailedPrecondition, <-two.ended)
	})
}

func delivery() {
	Check("consume", "two subscribers share 20,000 messages, each once", func() {
		topic, name := newPair(&pb.Subscription{})
		one := start(client.Subscriber(name), (*pubsub.Message).Ack)
		two := start(client.Subscriber(name), (*pubsub.Message).Ack)
		values := Numbered(20_000)
		publish(topic, messagesOf("", values...)...)
		Until("all messages", func() bool { return one.count()+two.count() >= len(values) })
		Equal(sorted(values), sorted(dataOf(append(one.stop(), two.stop()...))))
	})
	Check("compression", "publishes 9 MB with gzip", func() {
		topic, name := newPair(&pb.Subscription{})
		publisher := client.Publisher(topic)
		publisher.PublishSettings.EnableCompression = true
		value := strings.Repeat("x", 9_000_000)
		Must(publishWith(publisher, messagesOf("", value)...))
		Equal([]string{value}, dataOf(receive(name, 1)))
	})
	Check("consume", "keeps the order of each key", func() {
		topic, name := newPair(&pb.Subscription{EnableMessageOrdering: true})
		var messages []*pubsub.Message
		for _, value := range Numbered(300) {
			messages = slices.Concat(messages, messagesOf("a", value), messagesOf("b", value))
		}
		publish(topic, messages...)
		byKey := map[string][]string{}
		for _, message := range receive(name, 600) {
			byKey[message.OrderingKey] = append(byKey[message.OrderingKey], string(message.Data))
		}
		Equal(map[string][]string{"a": Numbered(300), "b": Numbered(300)}, byKey)
	})
	Check("consume", "gets only what its filter matches", func() {
		topic, name := newPair(&pb.Subscription{Filter: `attributes.to = "eu" OR attributes:all`})
		for _, key := range []string{"to", "other", "all"} {
			publish(topic, &pubsub.Message{Data: []byte(key), Attributes: map[string]string{key: "eu"}})
		}
		Equal([]string{"all", "to"}, sorted(dataOf(receive(name, 2))))
	})
	Check("consume", "has a payload pushed without its wrapper", func() {
		pushed := make(chan string, 10)
		endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
			body, _ := io.ReadAll(request.Body)
			pushed <- request.Header.Get("kind") + " " + string(body)
		}))
		defer endpoint.Close()
		bare := &pb.PushConfig_NoWrapper_{NoWrapper: &pb.PushConfig_NoWrapper{WriteMetadata: true}}
		topic, name := newPair(&pb.Subscription{PushConfig: &pb.PushConfig{PushEndpoint: endpoint.URL, Wrapper: bare}})
		publish(topic, &pubsub.Message{Data: []byte("a"), Attributes: map[string]string{"kind": "x"}})
		Until("the request", func() bool { return len(pushed) > 0 })
		Equal("x a", <-pushed)
		Must(client.SubscriptionAdminClient.DeleteSubscription(ctx, &pb.DeleteSubscriptionRequest{Subscription: name}))
	})
}

func redelivery() {
	Check("consume", "has an acknowledgement confirmed, and one after its deadline refused", func() {
		topic, name := newPair(&pb.Subscription{EnableExactlyOnceDelivery: true})
		publish(topic, messagesOf("", "a")...)
		late := pullOne(name)
		setDeadline(name, late, 1)
		results := make(chan *pubsub.AckResult, 10)
		r := start(client.Subscriber(name), func(message *pubsub.Message) { results <- message.AckWithResult() })
		r.await(1)
		Equal(pubsub.AcknowledgeStatusSuccess, Get((<-results).Get(ctx)))
		Equal(1, len(r.stop()))
		err := client.SubscriptionAdminClient.Acknowledge(ctx, &pb.AcknowledgeRequest{Subscription: name, AckIds: []string{late.AckId}})
		refused(codes.InvalidArgument, err)
		details, _ := apierror.FromError(err)
		Equal("PERMANENT_FAILURE_INVALID_ACK_ID", details.Metadata()[late.AckId])
	})
	Check("consume", "finds a message among the dead letters, after attempts with backoff", func() {
		deadTopic, dead := newPair(&pb.Subscription{})
		backoff := durationpb.New(200 * time.Millisecond)
		topic, name := newPair(&pb.Subscription{
			DeadLetterPolicy: &pb.DeadLetterPolicy{DeadLetterTopic: deadTopic, MaxDeliveryAttempts: 5},
			RetryPolicy:      &pb.RetryPolicy{MinimumBackoff: backoff, MaximumBackoff: backoff},
		})
		publish(topic, messagesOf("", "poison")...)
		r := start(client.Subscriber(name), (*pubsub.Message).Nack)
		letter := receive(dead, 1)[0]
		var attempts []int
		for _, message := range r.stop() {
			attempts = append(attempts, *message.DeliveryAttempt)
		}
		Equal([]int{1, 2, 3, 4, 5}, attempts)
		Equal(name, project+"/subscriptions/"+letter.Attributes["CloudPubSubDeadLetterSourceSubscription"])
	})
	Check("consume", "gets every message although it refuses each at first", func() {
		topic, name := newPair(&pb.Subscription{})
		values := Numbered(3_000)
		publish(topic, messagesOf("", values...)...)
		var known sync.Map
		r := start(client.Subscriber(name), func(message *pubsub.Message) {
			if _, isKnown := known.LoadOrStore(message.ID, true); isKnown {
				message.Ack()
			} else {
				message.Nack()
			}
		})
		Equal(sorted(slices.Concat(values, values)), sorted(dataOf(r.await(6_000).stop())))
	})
}

func seeking() {
	admin := client.SubscriptionAdminClient
	Check("offsets", "seeks to a snapshot while it receives", func() {
		topic, name := newPair(&pb.Subscription{})
		publish(topic, messagesOf("", "a", "b")...)
		snapshot := project + "/snapshots/" + Fresh("n")
		Get(admin.CreateSnapshot(ctx, &pb.CreateSnapshotRequest{Name: snapshot, Subscription: name}))
		r := start(client.Subscriber(name), (*pubsub.Message).Ack).await(2)
		Get(admin.Seek(ctx, &pb.SeekRequest{Subscription: name, Target: &pb.SeekRequest_Snapshot{Snapshot: snapshot}}))
		Equal([]string{"a", "a", "b", "b"}, sorted(dataOf(r.await(4).stop())))
	})
	Check("offsets", "purges its backlog with a seek to the present", func() {
		topic, name := newPair(&pb.Subscription{})
		publish(topic, messagesOf("", "old")...)
		// The time of a message has whole milliseconds.
		after := time.Now().Add(2 * time.Millisecond)
		time.Sleep(time.Until(after) + 2*time.Millisecond)
		Get(admin.Seek(ctx, &pb.SeekRequest{Subscription: name, Target: &pb.SeekRequest_Time{Time: timestamppb.New(after)}}))
		publish(topic, messagesOf("", "new")...)
		Equal("new", string(pullOne(name).Message.Data))
	})
}

func schemas() {
	// This client does not read the variable.
	connection := Get(grpc.NewClient(host, grpc.WithTransportCredentials(insecure.NewCredentials())))
	admin := Get(apiv1.NewSchemaClient(ctx, option.WithGRPCConn(connection), option.WithoutAuthentication()))
	defer admin.Close()
	avro := func(fields string) *pb.Schema {
		definition := `{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "int"}` + fields + `]}`
		return &pb.Schema{Type: pb.Schema_AVRO, Definition: definition}
	}
	refused(codes.InvalidArgument, errorOf(admin.ValidateSchema(ctx, &pb.ValidateSchemaRequest{Parent: project, Schema: avro("}")})))
	first := Get(admin.CreateSchema(ctx, &pb.CreateSchemaRequest{Parent: project, SchemaId: Fresh("c"), Schema: avro("")}))
	topic := newTopic(&pb.Topic{SchemaSettings: &pb.SchemaSettings{Schema: first.Name, Encoding: pb.Encoding_BINARY}})
	name := subscribe(topic, &pb.Subscription{})
	refused(codes.InvalidArgument, publishWith(client.Publisher(topic), messagesOf("", "\x80")...))
	wider := avro(`, {"name": "note", "type": "string", "default": ""}`)
	second := Get(admin.CommitSchema(ctx, &pb.CommitSchemaRequest{Name: first.Name, Schema: wider}))
	publish(topic, messagesOf("", "\x02\x02a")...)
	Equal(second.RevisionId, pullOne(name).Message.Attributes["googclient_schemarevisionid"])
	back := Get(admin.RollbackSchema(ctx, &pb.RollbackSchemaRequest{Name: first.Name, RevisionId: first.RevisionId}))
	revisions := admin.ListSchemaRevisions(ctx, &pb.ListSchemaRevisionsRequest{Name: first.Name})
	Equal(back.RevisionId, Get(revisions.Next()).RevisionId)
}

"""google-cloud-pubsub on the Pub/Sub gateway."""

import base64
import contextlib
import datetime
import http.server
import importlib.metadata
import json
import os
import threading
import time

import grpc
from checks import PATIENCE, announce, check, equal, fresh, numbered, until
from google.api_core import exceptions
from google.auth.credentials import AnonymousCredentials
from google.cloud import pubsub_v1
from google.pubsub_v1.services.publisher import PublisherClient
from google.pubsub_v1.services.publisher.transports import PublisherRestTransport
from google.pubsub_v1.services.schema_service import SchemaServiceClient
from google.pubsub_v1.services.schema_service.transports import SchemaServiceGrpcTransport
from google.pubsub_v1.types import Encoding, Schema
from google.rpc.error_details_pb2 import ErrorInfo
from grpc_status import rpc_status

HOST = os.environ["PUBSUB_EMULATOR_HOST"]
PROJECT = "projects/default"
AVRO = json.dumps({"type": "record", "name": "Order", "fields": [{"name": "id", "type": "int"}]})
PROTOBUF = 'syntax = "proto3"; message Order { string id = 1; }'

publisher = pubsub_v1.PublisherClient(
    publisher_options=pubsub_v1.types.PublisherOptions(enable_message_ordering=True)
)
subscriber = pubsub_v1.SubscriberClient()
# This client does not read the variable.
schemas = SchemaServiceClient(
    transport=SchemaServiceGrpcTransport(channel=grpc.insecure_channel(HOST))
)
announce("google-cloud-pubsub (Python)", importlib.metadata.version("google-cloud-pubsub"))


def new_topic(project=PROJECT, **settings):
    return publisher.create_topic({"name": f"{project}/topics/{fresh('t')}", **settings}).name


def new_subscription(topic, **settings):
    name = f"{PROJECT}/subscriptions/{fresh('s')}"
    return subscriber.create_subscription({"name": name, "topic": topic, **settings}).name


def new_pair(**settings):
    topic = new_topic()
    return topic, new_subscription(topic, **settings)


def publish(topic, values, **attributes):
    futures = [publisher.publish(topic, value, **attributes) for value in values]
    return [future.result(PATIENCE) for future in futures]


def pull(subscription, count):
    received = []

    def has_all():
        request = {"subscription": subscription, "max_messages": count - len(received)}
        received.extend(subscriber.pull(request, timeout=PATIENCE).received_messages)
        return len(received) == count

    until(f"{count} messages", has_all)
    return received


def data_of(received):
    return sorted(each.message.data for each in received)


def ack(subscription, received):
    subscriber.acknowledge(subscription=subscription, ack_ids=[each.ack_id for each in received])


def set_deadline(subscription, received, seconds):
    ids = [each.ack_id for each in received]
    subscriber.modify_ack_deadline(
        subscription=subscription, ack_ids=ids, ack_deadline_seconds=seconds
    )


@contextlib.contextmanager
def subscribed(subscription, handle=lambda message: message.ack(), **options):
    """Yields the list of the messages that have arrived by StreamingPull."""
    seen = []

    def callback(message):
        seen.append(message)
        handle(message)

    future = subscriber.subscribe(subscription, callback, **options)
    try:
        yield seen
    finally:
        future.cancel()
        future.result(PATIENCE)


def refusal(kind, call):
    try:
        call()
    except kind as error:
        return error
    raise AssertionError(f"no {kind.__name__}")


@check("admin", "creates, changes, lists in pages and deletes topics, in a project of their own")
def _():
    project = f"projects/{fresh('p')}"
    names = sorted(new_topic(project, labels={"team": "a"}) for _ in range(3))
    listed = publisher.list_topics({"project": project, "page_size": 2})
    equal(names, sorted(topic.name for topic in listed))
    change = {"name": names[0], "message_retention_duration": datetime.timedelta(days=2)}
    publisher.update_topic(topic=change, update_mask={"paths": ["message_retention_duration"]})
    topic = publisher.get_topic(topic=names[0])
    equal(({"team": "a"}, 2), (dict(topic.labels), topic.message_retention_duration.days))
    refusal(exceptions.AlreadyExists, lambda: publisher.create_topic(name=names[0]))
    publisher.delete_topic(topic=names[0])
    refusal(exceptions.NotFound, lambda: publisher.get_topic(topic=names[0]))


@check("admin", "changes a subscription, which outlives its topic")
def _():
    topic, name = new_pair()
    equal([name], list(publisher.list_topic_subscriptions(topic=topic)))
    changed = subscriber.update_subscription(
        subscription={"name": name, "ack_deadline_seconds": 30},
        update_mask={"paths": ["ack_deadline_seconds"]},
    )
    equal((30, 7), (changed.ack_deadline_seconds, changed.message_retention_duration.days))
    publisher.delete_topic(topic=topic)
    equal("_deleted-topic_", subscriber.get_subscription(subscription=name).topic)
    subscriber.delete_subscription(subscription=name)
    assert name not in [each.name for each in subscriber.list_subscriptions(project=PROJECT)]


@check("admin", "gets the errors of the service, and IAM refused by name")
def _():
    topic = new_topic()
    missing = f"{PROJECT}/topics/missing"
    refusal(exceptions.InvalidArgument, lambda: publisher.create_topic(name=f"{PROJECT}/topics/é"))
    refusal(exceptions.NotFound, lambda: publish(missing, [b"x"]))
    refusal(exceptions.NotFound, lambda: new_subscription(missing))
    refusal(exceptions.InvalidArgument, lambda: new_subscription(topic, ack_deadline_seconds=601))
    refusal(exceptions.InvalidArgument, lambda: publish(topic, [b"x"], big="x" * 1025))
    error = refusal(
        exceptions.MethodNotImplemented, lambda: publisher.get_iam_policy({"resource": topic})
    )
    assert "GetIamPolicy" in error.message
    future = subscriber.subscribe(f"{PROJECT}/subscriptions/missing", print)
    refusal(exceptions.NotFound, lambda: future.result(PATIENCE))


@check("produce", "publishes bytes and attributes, for the subscriptions that exist by then")
def _():
    topic = new_topic()
    publish(topic, [b"early"])
    subscription = new_subscription(topic)
    [message_id] = publish(topic, [bytes(range(256))], ordering_key="k", größe="groß")
    message = pull(subscription, 1)[0].message
    equal((bytes(range(256)), message_id), (message.data, message.message_id))
    equal(({"größe": "groß"}, "k"), (dict(message.attributes), message.ordering_key))
    assert abs(message.publish_time.timestamp() - time.time()) < PATIENCE


@check("produce", "moves more than one response may hold")
def _():
    topic, subscription = new_pair()
    values = [bytes([n]) * 1_500_000 for n in range(6)]
    publish(topic, values)
    with subscribed(subscription) as seen:
        until("all messages", lambda: len(seen) >= 6)
    equal(values, sorted(message.data for message in seen))


@check("compression", "publishes with gzip")
def _():
    topic, subscription = new_pair()
    channel = grpc.insecure_channel(HOST, compression=grpc.Compression.Gzip)
    packing = PublisherClient(transport=PublisherClient.get_transport_class()(channel=channel))
    packing.publish(topic=topic, messages=[{"data": b"x" * 500_000}])
    equal([b"x" * 500_000], data_of(pull(subscription, 1)))


@check("network", "publishes by REST")
def _():
    transport = PublisherRestTransport(
        host=HOST, url_scheme="http", credentials=AnonymousCredentials()
    )
    rest = PublisherClient(transport=transport)
    topic = rest.create_topic(name=f"{PROJECT}/topics/{fresh('t')}").name
    changed = rest.update_topic(
        topic={"name": topic, "message_retention_duration": datetime.timedelta(hours=1)},
        update_mask={"paths": ["message_retention_duration"]},
    )
    equal(3600, changed.message_retention_duration.seconds)
    subscription = new_subscription(topic)
    rest.publish(topic=topic, messages=[{"data": b"\xfb\xff"}])
    equal([b"\xfb\xff"], data_of(pull(subscription, 1)))
    refusal(exceptions.NotFound, lambda: rest.get_topic(topic=f"{topic}-missing"))


@check("consume", "streams each message once to each subscription, within its flow control")
def _():
    topic, first = new_pair()
    second = new_subscription(topic)
    values = numbered(1_000)
    flow = pubsub_v1.types.FlowControl(max_messages=100)
    with subscribed(first, flow_control=flow) as one, subscribed(second) as two:
        publish(topic, values)
        until("all messages", lambda: len(one) >= 1_000 and len(two) >= 1_000)
    for seen in (one, two):
        equal(sorted(values), sorted(message.data for message in seen))


@check("consume", "gets a message again after its deadline, unless it was acknowledged")
def _():
    topic, subscription = new_pair(ack_deadline_seconds=600)
    publish(topic, [b"a", b"b"])
    done, left = pull(subscription, 2)
    ack(subscription, [done])
    set_deadline(subscription, [done, left], 1)
    equal(data_of([left]), data_of(pull(subscription, 1)))


@check("consume", "keeps the order of each key, also after a nack")
def _():
    topic, subscription = new_pair(enable_message_ordering=True)
    for key in "ab":
        publish(topic, numbered(30), ordering_key=key)
    with subscribed(subscription) as seen:
        until("all messages", lambda: len(seen) >= 60)
    for key in "ab":
        equal(numbered(30), [message.data for message in seen if message.ordering_key == key])
    topic, subscription = new_pair(enable_message_ordering=True)
    publish(topic, numbered(3), ordering_key="c")
    request = {"subscription": subscription, "max_messages": 3}
    set_deadline(subscription, subscriber.pull(request).received_messages, 0)
    again = subscriber.pull(request).received_messages
    equal(numbered(3)[: max(1, len(again))], [each.message.data for each in again])


@check("consume", "has acknowledgements confirmed, and a late one refused")
def _():
    topic, subscription = new_pair(enable_exactly_once_delivery=True)
    publish(topic, [b"a"])
    [late] = pull(subscription, 1)
    set_deadline(subscription, [late], 0)
    futures = []
    with subscribed(subscription, lambda message: futures.append(message.ack_with_response())):
        equal("SUCCESS", until("the message", lambda: futures)[0].result(PATIENCE).name)
    error = refusal(exceptions.InvalidArgument, lambda: ack(subscription, [late]))
    info = ErrorInfo()
    rpc_status.from_call(error.response).details[0].Unpack(info)
    equal({late.ack_id: "PERMANENT_FAILURE_INVALID_ACK_ID"}, dict(info.metadata))


@check("consume", "learns why acknowledgements failed, however many they are")
def _():
    _, subscription = new_pair(enable_exactly_once_delivery=True)
    # Between 8 and 16 KiB of trailers, this client fails a call by chance.
    for count in range(60, 400, 10):
        ids = [f"{number:032}" for number in range(count)]
        error = refusal(
            exceptions.InvalidArgument,
            lambda ids=ids: subscriber.acknowledge(subscription=subscription, ack_ids=ids),
        )
        info = ErrorInfo()
        rpc_status.from_call(error.response).details[0].Unpack(info)
        equal("PERMANENT_FAILURE_INVALID_ACK_ID", info.metadata[ids[59]])


@check("consume", "gets only what its filter matches")
def _():
    topic, subscription = new_pair(filter='hasPrefix(attributes.to, "eu") AND NOT attributes:test')
    publish(topic, [b"us"], to="us-east")
    publish(topic, [b"test"], to="eu-west", test="")
    publish(topic, [b"eu"], to="eu-west")
    equal([b"eu"], data_of(pull(subscription, 1)))
    refusal(exceptions.InvalidArgument, lambda: new_subscription(topic, filter="data = 1"))


@check("consume", "finds a message among the dead letters after five attempts")
def _():
    dead_topic, dead = new_pair()
    topic, subscription = new_pair(dead_letter_policy={"dead_letter_topic": dead_topic})
    publish(topic, [b"poison"], kind="x")
    with subscribed(subscription, lambda message: message.nack()) as seen:
        message = pull(dead, 1)[0].message
    equal([1, 2, 3, 4, 5], [each.delivery_attempt for each in seen])
    equal((b"poison", "x"), (message.data, message.attributes["kind"]))
    equal("5", message.attributes["CloudPubSubDeadLetterSourceDeliveryCount"])


@check("consume", "waits for the backoff of its retry policy")
def _():
    def after_refusal(seconds):
        topic, subscription = new_pair(retry_policy={"minimum_backoff": {"seconds": seconds}})
        publish(topic, [b"refused"])
        set_deadline(subscription, pull(subscription, 1), 0)
        return topic, subscription

    topic, subscription = after_refusal(600)
    for data in [b"a", b"b"]:
        publish(topic, [data])
        equal([data], data_of(pull(subscription, 1)))
    topic, subscription = after_refusal(1)
    equal([b"refused"], data_of(pull(subscription, 1)))


@check("consume", "has messages pushed until the endpoint accepts them")
def _():
    bodies = []

    class Endpoint(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            bodies.append(json.loads(self.rfile.read(int(self.headers["content-length"]))))
            self.send_response(500 if len(bodies) == 1 else 204)
            self.end_headers()

        def log_message(self, *_):
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Endpoint)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    endpoint = f"http://127.0.0.1:{server.server_port}/push"
    topic, subscription = new_pair(push_config={"push_endpoint": endpoint})
    [message_id] = publish(topic, [b"a"], kind="x")
    until("the second attempt", lambda: len(bodies) == 2)
    message = bodies[1]["message"]
    equal((subscription, message_id), (bodies[1]["subscription"], message["messageId"]))
    equal((b"a", {"kind": "x"}), (base64.b64decode(message["data"]), message["attributes"]))
    subscriber.delete_subscription(subscription=subscription)
    server.shutdown()


@check("offsets", "seeks to a time while it is subscribed")
def _():
    topic, subscription = new_pair(retain_acked_messages=True)
    publish(topic, numbered(3))
    with subscribed(subscription) as seen:
        until("all messages", lambda: len(seen) == 3)
        before = seen[0].publish_time - datetime.timedelta(minutes=1)
        subscriber.seek({"subscription": subscription, "time": before})
        until("all messages again", lambda: len(seen) >= 6)
    equal(numbered(3), sorted(message.data for message in seen[3:]))


@check("offsets", "seeks to a snapshot, which remembers what was acknowledged")
def _():
    topic, subscription = new_pair()
    publish(topic, numbered(3))
    first, second, third = pull(subscription, 3)
    ack(subscription, [second])
    name = f"{PROJECT}/snapshots/{fresh('n')}"
    equal(topic, subscriber.create_snapshot(name=name, subscription=subscription).topic)
    equal([name], list(publisher.list_topic_snapshots(topic=topic)))
    ack(subscription, [first, third])
    subscriber.seek({"subscription": subscription, "snapshot": name})
    equal(data_of([first, third]), data_of(pull(subscription, 2)))
    subscriber.delete_snapshot(snapshot=name)
    refusal(exceptions.NotFound, lambda: subscriber.get_snapshot(snapshot=name))


@check("admin", "cannot pull from a subscription that it has detached")
def _():
    topic, subscription = new_pair()
    publisher.detach_subscription({"subscription": subscription})
    assert subscriber.get_subscription(subscription=subscription).detached
    equal([], list(publisher.list_topic_subscriptions(topic=topic)))
    refusal(exceptions.FailedPrecondition, lambda: pull(subscription, 1))


@check("produce", "has messages checked against schemas of Avro and Protobuf")
def _():
    for kind, definition, encoding, good, bad in [
        (Schema.Type.AVRO, AVRO, Encoding.JSON, b'{"id": 1}', b'{"id": "x"}'),
        (Schema.Type.PROTOCOL_BUFFER, PROTOBUF, Encoding.BINARY, b"\n\x01a", b"\n\x05a"),
    ]:
        schema = schemas.create_schema(
            parent=PROJECT, schema_id=fresh("c"), schema={"type_": kind, "definition": definition}
        )
        topic = new_topic(schema_settings={"schema": schema.name, "encoding": encoding})
        subscription = new_subscription(topic)
        refusal(exceptions.InvalidArgument, lambda t=topic, value=bad: publish(t, [value]))
        publish(topic, [good])
        attributes = pull(subscription, 1)[0].message.attributes
        equal(encoding.name, attributes["googclient_schemaencoding"])
        equal(schema.revision_id, attributes["googclient_schemarevisionid"])

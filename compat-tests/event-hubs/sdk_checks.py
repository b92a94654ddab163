"""Azure's SDK for Python and Qpid Proton, on the nodes and hubs that sdks.ts describes."""

import itertools
import os
import threading
import time
import uuid
from datetime import UTC, datetime

import proton
from azure import eventhub
from azure.eventhub import EventData, TransportType, exceptions
from azure.eventhub.amqp import AmqpAnnotatedMessage
from checks import PATIENCE, announce, check, equal, numbered, until
from proton.reactor import Selector
from proton.utils import BlockingConnection, LinkDetached

PLAIN, SECURED, CERTIFICATE = (os.environ[name] for name in ("PLAIN", "SECURED", "CERTIFICATE"))
LARGE = os.urandom(900_000)
hubs = (f"hub-{number}" for number in itertools.count())


def producer(hub, string=PLAIN, **options):
    # Retries would hide faults, and this SDK retries refusals too, whatever their condition.
    return eventhub.EventHubProducerClient.from_connection_string(
        string, eventhub_name=hub, retry_total=0, socket_timeout=PATIENCE, **options
    )


def send(hub, events, **connection):
    with producer(hub, **connection) as client:
        client.send_batch(events, partition_id="0")


class Reader:
    """Receives in a thread of its own, by default from the start of partition 0."""

    def __init__(self, hub, string=PLAIN, group="$Default", connection=None, **options):
        self.events, self.errors, self.context = [], [], None
        self.client = eventhub.EventHubConsumerClient.from_connection_string(
            string, group, eventhub_name=hub, retry_total=0, **(connection or {})
        )
        options = {"partition_id": "0", "starting_position": "-1", **options}
        options.update(on_event=self.on_event, on_error=lambda _, error: self.errors.append(error))
        threading.Thread(target=self.client.receive, kwargs=options, daemon=True).start()

    def on_event(self, context, event):
        self.context = context
        self.events.append(event)

    def take(self, count):
        until(f"{count} events", lambda: len(self.events) >= count or self.errors)
        equal([], self.errors)
        return self.events

    def expect_stolen(self):
        with self:
            error = until("an error", lambda: self.errors)[0]
        assert "amqp:link:stolen" in str(error), error

    def __enter__(self):
        return self

    def __exit__(self, *_):
        # Closing waits for the timeout of the socket.
        threading.Thread(target=self.client.close, daemon=True).start()


def read(hub, count, **options):
    with Reader(hub, **options) as reader:
        return reader.take(count)


def bodies(events):
    return [b"".join(event.body) for event in events]


def typed(values):
    return {name: (type(value), value) for name, value in values.items()}


def raises(kind, text, act):
    try:
        act()
    except kind as error:
        assert text in str(error), error
    else:
        raise AssertionError(f"no {kind.__name__}")


announce("azure-eventhub for Python, Qpid Proton", eventhub.__version__)


@check("metadata", "properties of a hub and of its partitions")
def _():
    hub = next(hubs)
    with producer(hub) as client:
        found = client.get_eventhub_properties()
        equal((hub, ["0", "1", "2", "3"]), (found["eventhub_name"], found["partition_ids"]))
        found = client.get_partition_properties("3")
        equal((True, -1), (found["is_empty"], found["last_enqueued_sequence_number"]))
    with producer("from-kafka") as client:
        expected = {
            "eventhub_name": "from-kafka",
            "id": "0",
            "beginning_sequence_number": 0,
            "last_enqueued_sequence_number": 2,
            "last_enqueued_offset": "2",
            "last_enqueued_time_utc": datetime.fromtimestamp(1.6e9 + 2, UTC),
            "is_empty": False,
        }
        equal(expected, client.get_partition_properties("0"))


@check("produce", "events, batches and the buffered producer agree on the partition of a key")
def _():
    # These are ASCII and have a positive hash. On other keys, this SDK disagrees with the others.
    hub, keys = next(hubs), ["alice", "Bob", "twelve-bytes", "long" * 9, "d"]
    with producer(hub) as client:
        for key in keys:
            client.send_event(EventData("v0"), partition_key=key)
            client.send_batch([EventData("v1"), EventData("v2")], partition_key=key)
    with producer(hub, buffered_mode=True, on_success=lambda *_: None, on_error=print) as client:
        for key in keys:
            client.send_event(EventData("v3"), partition_key=key)
    found = {}

    class ByPartition(Reader):
        def on_event(self, context, event):
            found.setdefault((context.partition_id, event.partition_key), []).extend(event.body)
            super().on_event(context, event)

    with ByPartition(hub, partition_id=None) as reader:
        reader.take(4 * len(keys))
    equal([numbered(4)] * len(keys), list(found.values()))


@check("produce", "a batch that is filled to its limit with more than 5,000 events")
def _():
    hub = next(hubs)
    with producer(hub) as client:
        batch = client.create_batch(partition_id="2")

        def fill():
            while True:
                event = EventData(bytes(100))
                event.properties = {"n": len(batch), "third": len(batch) / 3}
                batch.add(event)

        raises(ValueError, "size limit", fill)
        client.send_batch(batch)
    assert len(batch) > 5000
    events = read(hub, len(batch), partition_id="2")
    expected = [(n, {b"n": n, b"third": n / 3}) for n in range(len(batch))]
    equal(expected, [(event.sequence_number, event.properties) for event in events])


@check("consume", "properties and bodies keep their types")
def _():
    hub, event = next(hubs), EventData(b"")
    values = [True, -7, 1.0, None, uuid.uuid4(), b"12"]
    event.properties = dict(zip(numbered(len(values)), values))
    event.message_id, event.correlation_id, event.content_type = "m", "c", "text/plain"
    kinds = [{"value_body": {b"a": [1, 0.5]}}, {"sequence_body": [[1], [2, 3]]}]
    send(hub, [event, *(AmqpAnnotatedMessage(**kind) for kind in kinds)])
    data, value, sequence = read(hub, 3)
    equal(typed(event.properties), typed(data.properties))
    equal(("m", "c", "text/plain"), (data.message_id, data.correlation_id, data.content_type))
    equal([b""], bodies([data]))
    equal(kinds, [{"value_body": value.body}, {"sequence_body": list(sequence.body)}])
    assert abs(data.enqueued_time.timestamp() - time.time()) < 2 * PATIENCE


@check("consume", "records of a Kafka producer, and the last enqueued event")
def _():
    with Reader("from-kafka", track_last_enqueued_event_properties=True) as reader:
        no_key, no_value, binary = reader.take(3)
    equal([b"no key", b"\xff\0"], bodies([no_key, binary]))
    equal({b"text": "grün".encode(), b"binary": b"\xff\0"}, no_key.properties)
    equal((None, b"no value", None), (no_key.partition_key, no_value.partition_key, no_value.body))
    last = reader.context.last_enqueued_event_properties
    equal((2, "2"), (last["sequence_number"], last["offset"]))
    equal(1.6e9 + 2, last["enqueued_time"].timestamp())


@check("offsets", "a reader starts at an offset, a sequence number, a time or the end")
def _():
    for position in ("0", 0, datetime.fromtimestamp(1.6e9, UTC)):
        for inclusive, first in ((True, "0"), (False, "1")):
            start = {"starting_position": position, "starting_position_inclusive": inclusive}
            equal(first, read("from-kafka", 1, **start)[0].offset)
    # All three were stored after this time, whatever their producer's timestamps say.
    later = datetime.fromtimestamp(1.6e9 + 60, UTC)
    equal("0", read("from-kafka", 1, starting_position=later)[0].offset)
    hub = next(hubs)
    send(hub, [EventData("old")])
    with Reader(hub, starting_position="@latest") as reader:
        until("a new event", lambda: send(hub, [EventData("new")]) or reader.events)
    equal(b"new", bodies(reader.events)[0])


@check("groups", "a higher owner level takes the partition, within its consumer group")
def _():
    hub = next(hubs)
    send(hub, [EventData("v0")])
    first = Reader(hub, owner_level=1)
    first.take(1)
    with Reader(hub, owner_level=2) as second:
        first.expect_stolen()
        Reader(hub, owner_level=1).expect_stolen()
        Reader(hub).expect_stolen()
        read(hub, 1, group="other")
        send(hub, [EventData("v1")])
        equal(numbered(2), bodies(second.take(2)))


@check("metadata", "an unknown hub, an unknown partition and a wrong key")
def _():
    with producer("unknown") as client:
        raises(exceptions.ConnectError, "could not be found", client.get_eventhub_properties)
        raises(exceptions.EventHubError, "could not be found", client.create_batch)
    with producer("from-kafka") as client:
        raises(exceptions.ConnectError, "is invalid", lambda: client.get_partition_properties("1"))
    with producer("from-kafka", PLAIN.replace("SAS_KEY_VALUE", "wrong")) as client:
        raises(exceptions.AuthenticationError, "", client.get_eventhub_properties)


for name, string, transport in (
    ("TLS with a user", SECURED, TransportType.Amqp),
    ("WebSocket", PLAIN, TransportType.AmqpOverWebsocket),
    ("WebSocket and TLS", SECURED, TransportType.AmqpOverWebsocket),
):

    @check("network", f"an event of 900 KB over {name}")
    def _(string=string, transport=transport):
        hub, address = next(hubs), eventhub.parse_connection_string(string).endpoint
        connection = {
            # With TLS or WebSocket, the SDK ignores the port in the connection string.
            "custom_endpoint_address": address.rstrip("/"),
            "transport_type": transport,
            "connection_verify": CERTIFICATE,
        }
        send(hub, [EventData(LARGE)], string=string, **connection)
        # By default a handshake gets one second. A reader also waits so long to fill its prefetch.
        connection["socket_timeout"] = PATIENCE
        equal([LARGE], bodies(read(hub, 1, string=string, connection=connection, prefetch=1)))


def connect(string=PLAIN, scheme="amqp", **options):
    parts = eventhub.parse_connection_string(string)
    return BlockingConnection(
        f"{scheme}://{parts.fully_qualified_namespace}",
        timeout=PATIENCE,
        allowed_mechs="PLAIN",
        user=parts.shared_access_key_name,
        password=parts.shared_access_key,
        **options,
    )


def source(hub):
    return f"{hub}/ConsumerGroups/$Default/Partitions/0"


def round_trip(connection, messages):
    hub = next(hubs)
    sender = connection.create_sender(f"{hub}/Partitions/0")
    receiver = connection.create_receiver(source(hub))
    received = [sender.send(message) and receiver.receive() for message in messages]
    connection.close()
    return received


@check("consume", "Proton: every simple type, as a property and as a body")
def _():
    values = [
        *(proton.ubyte(255), proton.ushort(65535), proton.uint(0), proton.ulong(2**64 - 1)),
        *(proton.byte(-128), proton.short(-1), proton.int32(5), -(2**63), proton.timestamp(-1)),
        *(proton.float32(0.5), float("inf"), proton.decimal32(1), proton.decimal64(2)),
        *(proton.decimal128(bytes(range(16))), proton.char("😀"), proton.symbol("s")),
        *(uuid.uuid4(), False, None, "", "\ufeffgrün", memoryview(b"text")),
    ]
    sent = [proton.Message(value, properties={"p": value}, id=uuid.uuid4()) for value in values]
    for expected, found in zip(sent, round_trip(connect(), sent), strict=True):
        equal(*(typed({"id": m.id, "body": m.body, **m.properties}) for m in (expected, found)))


@check("network", "Proton: 900 KB in frames of 512 bytes, over TLS with a user")
def _():
    domain = proton.SSLDomain(proton.SSLDomain.MODE_CLIENT)
    domain.set_trusted_ca_db(CERTIFICATE)
    domain.set_peer_authentication(proton.SSLDomain.VERIFY_PEER)
    connection = connect(SECURED, "amqps", ssl_domain=domain, max_frame_size=512)
    (found,) = round_trip(connection, [proton.Message(LARGE, inferred=True)])
    equal(LARGE, found.body)


@check("consume", "Proton: refusals, a selector, and credit that is drained")
def _():
    wrong = PLAIN.replace("SAS_KEY_VALUE", "wrong")
    raises(proton.ConnectionException, "unauthorized-access", lambda: connect(wrong))
    connection = connect()
    raises(LinkDetached, "amqp:not-found", lambda: connection.create_sender("unknown"))
    start = Selector("amqp.annotation.x-opt-offset > '0'")
    receiver = connection.create_receiver(source("from-kafka"), options=start)
    receiver.drain(10)
    connection.wait(lambda: receiver.credit == 0)
    equal(["1", "2"], [receiver.receive().annotations["x-opt-offset"] for _ in range(2)])
    connection.close()

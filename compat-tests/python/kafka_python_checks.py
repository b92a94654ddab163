"""Checks of the latest kafka-python: producer, consumer, groups and admin."""


import kafka
from checks import (
    BOOTSTRAP,
    CAN_RESTART,
    KEPT,
    Member,
    announce,
    check,
    equal,
    fresh,
    numbered,
    restart_broker,
    shared,
    until,
)
from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer, TopicPartition
from kafka.admin import ConfigResource, ConfigResourceType, NewPartitions, NewTopic
from kafka.errors import (
    KafkaConnectionError,
    KafkaError,
    MessageSizeTooLargeError,
    TopicAlreadyExistsError,
)
from kafka.structs import OffsetAndMetadata

announce("kafka-python", kafka.__version__)
admin = KafkaAdminClient(bootstrap_servers=BOOTSTRAP)


def create_topic(partitions=1, configs=None):
    topic = fresh("kafka-python")
    configs = {**KEPT, **(configs or {})}
    admin.create_topics([NewTopic(topic, partitions, 1, topic_configs=configs)])
    with_consumer = KafkaConsumer(bootstrap_servers=BOOTSTRAP)
    try:
        parts = [TopicPartition(topic, n) for n in range(partitions)]

        def ready():
            try:
                return len(with_consumer.end_offsets(parts)) == partitions
            except KafkaError as error:
                if error.retriable:
                    return False
                raise

        until("leaders", ready)
    finally:
        with_consumer.close()
    return topic


def producer(**config):
    return KafkaProducer(bootstrap_servers=BOOTSTRAP, **config)


def consumer(*topics, **config):
    defaults = {
        "bootstrap_servers": BOOTSTRAP,
        "auto_offset_reset": "earliest",
        "enable_auto_commit": False,
        "heartbeat_interval_ms": 300,
        "session_timeout_ms": 20000,
    }
    client = KafkaConsumer(*topics, **{**defaults, **config})
    # This client may join before it knows the topic; the leader then assigns nothing, and joins again when it gets the metadata.
    # If a poll times out during that second join, no later poll checks its result: need_rejoin (coordinator/consumer.py) only
    # looks at the metadata, which count as seen since _perform_assignment. The member waits forever without heartbeats, with
    # Kafka too (2 of 46 joins on a busy machine).
    for topic in topics:
        until(f"metadata of {topic}", lambda topic=topic: client.partitions_for_topic(topic))
    return client


def poll(client):
    batches = client.poll(timeout_ms=100)
    return [record for records in batches.values() for record in records]


def take(client, count):
    records = []
    until(f"{count} records", lambda: records.extend(poll(client)) or len(records) >= count)
    equal(count, len(records))
    return records


def read_all(topic, count, **config):
    client = consumer(topic, **config)
    try:
        return take(client, count)
    finally:
        client.close()


def fill(topic, values, **config):
    client = producer(**config)
    answers = [client.send(topic, value) for value in values]
    client.flush()
    answers = [answer.get(60) for answer in answers]
    client.close()
    return answers


def refused(error_type, call):
    try:
        call()
    except error_type:
        return
    raise AssertionError(f"expected {error_type.__name__}, but it was accepted")


@check("produce", "key, value, headers, timestamp, null key and value")
def _():
    topic = create_topic()
    client = producer()
    headers = [("h", b"\x00\xff"), ("h", b"again")]
    answer = client.send(topic, b"v", b"k", headers, timestamp_ms=1700000000000).get(60)
    equal(0, answer.offset)
    client.send(topic, None, b"tombstone").get(60)
    client.close()
    first, second = read_all(topic, 2)
    equal((b"k", b"v", 1700000000000), (first.key, first.value, first.timestamp))
    equal(headers, list(first.headers))
    equal((b"tombstone", None), (second.key, second.value))


for acks in (0, 1, "all"):

    @check("produce", f"acks={acks}")
    def _(acks=acks):
        topic = create_topic()
        fill(topic, numbered(100), acks=acks, enable_idempotence=False)
        equal(numbered(100), [record.value for record in read_all(topic, 100)])


@check("produce", "a record above max.message.bytes is refused")
def _():
    topic = create_topic(configs={"max.message.bytes": "1000"})
    # With idempotence, this client skips the sequence of the refused batch, and all later batches are rejected.
    client = producer(enable_idempotence=False)
    refused(MessageSizeTooLargeError, lambda: client.send(topic, b"x" * 5000).get(60))
    equal(0, client.send(topic, b"small").get(60).offset)
    client.close()


@check("produce", "an unknown topic is created")
def _():
    topic = fresh("automatic")
    equal(0, fill(topic, [b"first"])[0].offset)


for codec in ("gzip", "snappy", "lz4", "zstd"):

    @check("compression", codec)
    def _(codec=codec):
        topic = create_topic()
        fill(topic, numbered(2000), compression_type=codec, linger_ms=20)
        equal(numbered(2000), [record.value for record in read_all(topic, 2000)])


@check("idempotence", "five batches in flight, each record once and in order")
def _():
    topic = create_topic()
    fill(topic, numbered(3000), enable_idempotence=True, batch_size=500)
    equal(numbered(3000), [record.value for record in read_all(topic, 3000)])


@check("consume", "assign, seek, position, beginning, end and times")
def _():
    topic = create_topic()
    client = producer()
    for n, value in enumerate(numbered(10)):
        client.send(topic, value, timestamp_ms=1000 + n).get(60)
    client.close()
    part = TopicPartition(topic, 0)
    client = consumer()
    client.assign([part])
    client.seek(part, 7)
    equal(numbered(10)[7:], [record.value for record in take(client, 3)])
    equal(10, client.position(part))
    equal({part: 0}, client.beginning_offsets([part]))
    equal({part: 10}, client.end_offsets([part]))
    found = client.offsets_for_times({part: 1004})[part]
    equal((4, 1004), (found.offset, found.timestamp))
    client.close()


@check("consume", "pause and resume")
def _():
    topic = create_topic(2)
    client = producer()
    for n in range(20):
        client.send(topic, b"v", partition=n % 2)
    client.close()
    parts = [TopicPartition(topic, 0), TopicPartition(topic, 1)]
    client = consumer()
    client.assign(parts)
    client.pause(parts[0])
    equal({1}, {record.partition for record in take(client, 10)})
    client.resume(parts[0])
    equal({0}, {record.partition for record in take(client, 10)})
    client.close()


@check("consume", "many partitions through one fetch session")
def _():
    topic = create_topic(16)
    client = producer()
    for n in range(3200):
        client.send(topic, b"%d" % (n // 16), partition=n % 16)
    client.close()
    records = read_all(topic, 3200, max_partition_fetch_bytes=2000)
    for part in range(16):
        own = [int(record.value) for record in records if record.partition == part]
        equal(list(range(200)), own)


@check("consume", "read_committed returns all non-transactional records")
def _():
    topic = create_topic()
    fill(topic, numbered(50))
    records = read_all(topic, 50, isolation_level="read_committed")
    equal(numbered(50), [record.value for record in records])


@check("consume", "an offset beyond the end is reset")
def _():
    topic = create_topic()
    fill(topic, numbered(3))
    part = TopicPartition(topic, 0)
    client = consumer()
    client.assign([part])
    client.seek(part, 1000)
    equal(numbered(3), [record.value for record in take(client, 3)])
    client.close()


@check("offsets", "offsets are committed with metadata, and the next member continues there")
def _():
    topic = create_topic()
    fill(topic, numbered(10))
    group = fresh("group")
    part = TopicPartition(topic, 0)
    client = consumer(group_id=group)
    client.assign([part])
    client.commit({part: OffsetAndMetadata(6, "by hand", -1)})
    equal(6, client.committed(part))
    client.close()
    equal(numbered(10)[6:], [record.value for record in read_all(topic, 4, group_id=group)])


def poll_on(client):
    """For members that outlive their broker: poll may raise an error while the connection is down, and the next poll recovers."""
    try:
        return poll(client)
    except KafkaConnectionError:
        return []


def member(topic, group, **config):
    return Member(
        consumer(topic, group_id=group, **config),
        lambda client: [record.value for record in poll_on(client)],
        lambda client: [part.partition for part in client.assignment()],
        lambda client: client.close(),
    )


@check("groups", "each partition has one owner while members join and leave")
def _():
    topic = create_topic(6)
    group = fresh("group")
    first = member(topic, group)
    shared(6, first)
    second = member(topic, group)
    shared(6, first, second)
    third = member(topic, group)
    shared(6, first, second, third)
    first.leave()
    shared(6, second, third)
    third.leave()
    shared(6, second)
    second.leave()


@check("groups", "a static member comes back to its partitions")
def _():
    topic = create_topic(4)
    group = fresh("group")
    one = member(topic, group, group_instance_id="one")
    two = member(topic, group, group_instance_id="two")
    shared(4, one, two)
    before = set(two.partitions)
    two.leave()
    two = member(topic, group, group_instance_id="two")
    shared(4, one, two)
    equal(before, two.partitions)
    one.leave()
    two.leave()


@check("metadata", "topics, partitions and the version the client guesses")
def _():
    topic = create_topic(3)
    client = consumer(topic)
    equal({0, 1, 2}, client.partitions_for_topic(topic))
    assert topic in client.topics()
    client.close()


@check("admin", "create, describe, grow and delete topics")
def _():
    topic = create_topic(2)
    refused(TopicAlreadyExistsError, lambda: admin.create_topics([NewTopic(topic, 1, 1)]))
    [described] = admin.describe_topics([topic])
    equal(2, len(described["partitions"]))
    admin.create_partitions({topic: NewPartitions(5)})
    until("five", lambda: len(admin.describe_topics([topic])[0]["partitions"]) == 5)
    admin.delete_topics([topic])
    until("gone", lambda: topic not in admin.list_topics())


@check("admin", "configurations of a topic")
def _():
    topic = create_topic()
    resource = ConfigResource(ConfigResourceType.TOPIC, topic, {"retention.ms": "1234567"})
    admin.alter_configs([resource])

    def retention():
        described = admin.describe_configs([ConfigResource(ConfigResourceType.TOPIC, topic)])
        return "1234567" in str(described)

    until("the new value", retention)


@check("admin", "groups are listed, described and deleted")
def _():
    topic = create_topic()
    fill(topic, numbered(3))
    group = fresh("group")
    client = consumer(topic, group_id=group)
    take(client, 3)
    client.commit()
    assert group in str(admin.list_groups())
    assert "Stable" in str(admin.describe_groups([group]))
    client.close()
    offsets = admin.list_group_offsets(group)
    assert "3" in str(offsets), offsets
    admin.delete_groups([group])
    until("gone", lambda: group not in str(admin.list_groups()))


@check("admin", "deleteRecords and the cluster")
def _():
    topic = create_topic()
    fill(topic, numbered(10))
    part = TopicPartition(topic, 0)
    admin.delete_records({part: 4})
    client = consumer()
    equal({part: 4}, client.beginning_offsets([part]))
    client.close()
    assert admin.describe_cluster()["cluster_id"]


if CAN_RESTART:

    @check("restart", "a producer and a group across kill -9")
    def _():
        topic = create_topic(2)
        reader = member(topic, fresh("group"))
        client = producer(enable_idempotence=True, retries=1000)
        sent = []

        def send(count):
            for _ in range(count):
                value = b"v%d" % len(sent)
                client.send(topic, value).get(60)
                sent.append(value)

        def all_read():
            until("everything is read", lambda: reader.has_read(sent))

        send(100)
        all_read()
        restart_broker("kill")
        send(100)
        all_read()
        reader.leave()
        client.close()
        equal(sorted(sent), sorted(record.value for record in read_all(topic, len(sent))))


admin.close()

"""Checks of confluent-kafka with the latest librdkafka, which uses topic ids."""

import os
import time
from pathlib import Path

import confluent_kafka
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
from confluent_kafka import (
    Consumer,
    ConsumerGroupTopicPartitions,
    IsolationLevel,
    KafkaError,
    KafkaException,
    Producer,
    TopicCollection,
    TopicPartition,
)
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewPartitions,
    NewTopic,
    OffsetSpec,
)

announce("confluent-kafka", f"{confluent_kafka.__version__} (librdkafka {confluent_kafka.libversion()[0]})")


def access():
    """Returns the settings that kcat gets too. The callback receives sasl.oauthbearer.config, which contains the token itself."""
    if "KCAT_CONFIG" not in os.environ:
        return {}
    config = dict(line.split("=", 1) for line in Path(os.environ["KCAT_CONFIG"]).read_text().splitlines())
    if "sasl.oauthbearer.config" in config:
        config["oauth_cb"] = lambda token: (token, time.time() + 3_600)
    return config


BROKER = {"bootstrap.servers": BOOTSTRAP, **access()}
admin = AdminClient(BROKER)


def done(futures):
    return {key: future.result(60) for key, future in futures.items()}


# Errors of a broker that does not know yet that it is the leader, or of this client without asking.
not_yet = (
    KafkaError._NOENT,
    KafkaError.UNKNOWN_TOPIC_OR_PART,
    KafkaError.LEADER_NOT_AVAILABLE,
    KafkaError.NOT_LEADER_FOR_PARTITION,
)


def create_topic(partitions=1, config=None):
    topic = fresh("confluent")
    config = {**KEPT, **(config or {})}
    done(admin.create_topics([NewTopic(topic, partitions, 1, config=config)]))
    parts = {TopicPartition(topic, n): OffsetSpec.latest() for n in range(partitions)}

    def ready():
        try:
            # Without a metadata refresh, this client keeps reporting that there is no leader.
            admin.list_topics(topic, 30)
            return done(admin.list_offsets(parts))
        except KafkaException as error:
            if error.args[0].code() in not_yet:
                return None
            raise

    until("leaders", ready)
    return topic


def producer(**config):
    named = {name.replace("_", "."): value for name, value in config.items()}
    return Producer({**BROKER, **named})


def consumer(**config):
    named = {name.replace("_", "."): value for name, value in config.items()}
    defaults = {
        **BROKER,
        "group.id": fresh("group"),
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "heartbeat.interval.ms": 300,
        "session.timeout.ms": 20000,
        "check.crcs": True,
        "topic.metadata.refresh.interval.ms": 1000,
    }
    return Consumer({**defaults, **named})


def poll(client):
    messages = client.consume(500, 0.1)
    for message in messages:
        if message.error() is not None:
            raise KafkaException(message.error())
    return messages


def take(client, count):
    messages = []
    until(f"{count} records", lambda: messages.extend(poll(client)) or len(messages) >= count)
    equal(count, len(messages))
    return messages


def read_all(topic, count, **config):
    client = consumer(**config)
    client.subscribe([topic])
    try:
        return take(client, count)
    finally:
        client.close()


def send_all(client, topic, values, **more):
    """Returns the delivered messages in the order of the answers. Raises an error if one failed."""
    delivered = []

    def answered(error, message):
        delivered.append(error if error is not None else message)

    for value in values:
        while True:
            try:
                client.produce(topic, value, on_delivery=answered, **more)
                break
            except BufferError:
                client.poll(0.1)
    until("all answers", lambda: client.poll(0.05) is not None and len(delivered) == len(values))
    for answer in delivered:
        if isinstance(answer, KafkaError):
            raise KafkaException(answer)
    return delivered


def refused(code, call):
    try:
        call()
    except KafkaException as error:
        equal(code, error.args[0].code())
        return
    raise AssertionError("it was accepted")


@check("produce", "key, value, headers, timestamp, null key and value")
def _():
    topic = create_topic()
    client = producer()
    headers = [("h", b"\x00\xff"), ("h", b"again"), ("none", None)]
    send_all(client, topic, [b"v"], key=b"k", headers=headers, timestamp=1700000000000)
    send_all(client, topic, [None], key=b"tombstone")
    first, second = read_all(topic, 2)
    equal((b"k", b"v", 1700000000000), (first.key(), first.value(), first.timestamp()[1]))
    equal(headers, first.headers())
    equal((b"tombstone", None), (second.key(), second.value()))


for acks in ("0", "1", "all"):

    @check("produce", f"acks={acks}")
    def _(acks=acks):
        topic = create_topic()
        send_all(producer(acks=acks), topic, numbered(1000))
        equal(numbered(1000), [message.value() for message in read_all(topic, 1000)])


@check("produce", "a record above max.message.bytes is refused")
def _():
    topic = create_topic(config={"max.message.bytes": "1000"})
    client = producer()
    refused(KafkaError.MSG_SIZE_TOO_LARGE, lambda: send_all(client, topic, [b"x" * 5000]))
    equal(0, send_all(client, topic, [b"small"])[0].offset())


@check("produce", "an unknown topic is created")
def _():
    equal(0, send_all(producer(), fresh("automatic"), [b"first"])[0].offset())


for codec in ("gzip", "snappy", "lz4", "zstd"):

    @check("compression", codec)
    def _(codec=codec):
        topic = create_topic()
        client = producer(compression_codec=codec, linger_ms=20)
        send_all(client, topic, numbered(5000))
        equal(numbered(5000), [message.value() for message in read_all(topic, 5000)])


@check("idempotence", "many small batches in flight, each record once and in order")
def _():
    topic = create_topic()
    client = producer(enable_idempotence=True, batch_num_messages=10, linger_ms=0)
    send_all(client, topic, numbered(1000))
    equal(numbered(1000), [message.value() for message in read_all(topic, 1000)])


def transactional(name):
    client = producer(transactional_id=name)
    client.init_transactions(60)
    return client


@check("transactions", "read_committed returns committed records and no aborted ones")
def _():
    topic = create_topic(2)
    client = transactional(fresh("id"))
    for turn in range(10):
        client.begin_transaction()
        for n in range(8):
            kind = b"aborted" if turn % 3 == 1 else b"v"
            client.produce(topic, kind + b"%d" % (turn * 8 + n), partition=n % 2)
        if turn % 3 == 1:
            client.flush(60)
            client.abort_transaction(60)
        else:
            client.commit_transaction(60)
    values = [message.value() for message in read_all(topic, 56)]
    assert not any(value.startswith(b"aborted") for value in values)
    equal(56, len(set(values)))


@check("transactions", "offsets and records are committed atomically")
def _():
    source, target = create_topic(), create_topic()
    send_all(producer(), source, numbered(30))
    reader = consumer()
    reader.subscribe([source])
    client = transactional(fresh("id"))
    messages = take(reader, 30)
    equal(30, len(messages))

    def committed():
        """Returns None while the transaction has ended but its offsets are not yet committed."""
        [answer] = reader.committed([TopicPartition(source, 0)], 60)
        return answer if answer.error is None else None

    for end in ("abort", "commit"):
        client.begin_transaction()
        for message in messages:
            client.produce(target, message.value())
        position = [TopicPartition(source, 0, 30)]
        client.send_offsets_to_transaction(position, reader.consumer_group_metadata(), 60)
        if end == "abort":
            client.abort_transaction(60)
            equal(-1001, until("a stable offset", committed).offset)
        else:
            client.commit_transaction(60)
            equal(30, until("a stable offset", committed).offset)
    reader.close()
    equal(numbered(30), [message.value() for message in read_all(target, 30)])


@check("transactions", "a producer is fenced when another takes over its transactional id")
def _():
    topic = create_topic()
    name = fresh("id")
    zombie = transactional(name)
    zombie.begin_transaction()
    zombie.produce(topic, b"zombie")
    zombie.flush(60)
    successor = transactional(name)
    refused(KafkaError._FENCED, lambda: zombie.commit_transaction(60))
    successor.begin_transaction()
    successor.produce(topic, b"successor")
    successor.commit_transaction(60)
    equal([b"successor"], [message.value() for message in read_all(topic, 1)])


@check("consume", "assign, seek, position, watermarks and times")
def _():
    topic = create_topic()
    client = producer()
    for n, value in enumerate(numbered(10)):
        send_all(client, topic, [value], timestamp=1000 + n)
    client = consumer()
    client.assign([TopicPartition(topic, 0, 7)])
    equal(numbered(10)[7:], [message.value() for message in take(client, 3)])
    equal(10, client.position([TopicPartition(topic, 0)])[0].offset)
    client.seek(TopicPartition(topic, 0, 2))
    equal(numbered(10)[2:], [message.value() for message in take(client, 8)])
    equal((0, 10), client.get_watermark_offsets(TopicPartition(topic, 0), 30))
    equal(4, client.offsets_for_times([TopicPartition(topic, 0, 1004)], 30)[0].offset)
    client.close()


@check("consume", "pause and resume")
def _():
    topic = create_topic(2)
    client = producer()
    for part in (0, 1):
        send_all(client, topic, [b"v"] * 10, partition=part)
    parts = [TopicPartition(topic, n, 0) for n in (0, 1)]
    client = consumer()
    client.assign(parts)
    client.pause([parts[0]])
    equal({1}, {message.partition() for message in take(client, 10)})
    client.resume([parts[0]])
    equal({0}, {message.partition() for message in take(client, 10)})
    client.close()


@check("consume", "many partitions in small fetches")
def _():
    topic = create_topic(16)
    client = producer()
    for part in range(16):
        send_all(client, topic, [b"%d" % n for n in range(300)], partition=part)
    small = {"fetch_message_max_bytes": 2000, "fetch_max_bytes": 10000, "message_max_bytes": 10000}
    messages = read_all(topic, 4800, **small)
    for part in range(16):
        own = [int(message.value()) for message in messages if message.partition() == part]
        equal(list(range(300)), own)


@check("consume", "both isolation levels return non-transactional records")
def _():
    topic = create_topic()
    send_all(producer(), topic, numbered(50))
    for level in ("read_committed", "read_uncommitted"):
        messages = read_all(topic, 50, isolation_level=level)
        equal(numbered(50), [message.value() for message in messages])


@check("consume", "an offset beyond the end is reset")
def _():
    topic = create_topic()
    send_all(producer(), topic, numbered(3))
    client = consumer()
    client.assign([TopicPartition(topic, 0, 1000)])
    equal(numbered(3), [message.value() for message in take(client, 3)])
    client.close()


@check("offsets", "offsets are committed with metadata, and the next member continues there")
def _():
    topic = create_topic()
    send_all(producer(), topic, numbered(10))
    group = fresh("group")
    client = consumer(group_id=group)
    commit = TopicPartition(topic, 0, 6, "by hand")
    client.commit(offsets=[commit], asynchronous=False)
    [committed] = client.committed([TopicPartition(topic, 0)], 30)
    equal((6, "by hand"), (committed.offset, committed.metadata))
    client.close()
    equal(numbered(10)[6:], [message.value() for message in read_all(topic, 4, group_id=group)])


def member(topic, group, **config):
    client = consumer(group_id=group, **config)
    client.subscribe([topic])
    return Member(
        client,
        lambda own: [message.value() for message in poll(own)],
        lambda own: [part.partition for part in own.assignment()],
        lambda own: own.close(),
    )


for strategy in ("range", "roundrobin", "cooperative-sticky"):

    @check("groups", f"{strategy}: each partition has one owner while members join and leave")
    def _(strategy=strategy):
        topic = create_topic(6)
        group = fresh("group")
        config = {"partition_assignment_strategy": strategy}
        first = member(topic, group, **config)
        shared(6, first)
        second = member(topic, group, **config)
        shared(6, first, second)
        first.leave()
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


@check("metadata", "list_topics, one and all")
def _():
    topic = create_topic(3)
    metadata = admin.list_topics(topic, 30)
    equal({0, 1, 2}, set(metadata.topics[topic].partitions))
    everything = admin.list_topics(timeout=30)
    assert topic in everything.topics
    equal(1, len(everything.brokers))


@check("metadata", "describe_topics and describe_cluster")
def _():
    topic = create_topic(3)
    [described] = done(admin.describe_topics(TopicCollection([topic]))).values()
    equal(3, len(described.partitions))
    assert described.topic_id is not None
    cluster = admin.describe_cluster().result(60)
    equal(22, len(cluster.cluster_id))
    equal(BOOTSTRAP, f"{cluster.nodes[0].host}:{cluster.nodes[0].port}")


@check("admin", "create, grow and delete topics")
def _():
    topic = create_topic(2)
    refused(
        KafkaError.TOPIC_ALREADY_EXISTS, lambda: done(admin.create_topics([NewTopic(topic, 1, 1)]))
    )
    done(admin.create_partitions([NewPartitions(topic, 5)]))
    until("five", lambda: len(admin.list_topics(topic, 30).topics[topic].partitions) == 5)
    done(admin.delete_topics([topic]))
    until("gone", lambda: topic not in admin.list_topics(timeout=30).topics)


@check("admin", "configurations: incremental changes")
def _():
    topic = create_topic()
    entry = ConfigEntry("retention.ms", "1234567", incremental_operation=AlterConfigOpType.SET)
    change = ConfigResource(ConfigResource.Type.TOPIC, topic, incremental_configs=[entry])
    done(admin.incremental_alter_configs([change]))
    resource = ConfigResource(ConfigResource.Type.TOPIC, topic)

    def retention():
        [entries] = done(admin.describe_configs([resource])).values()
        return entries["retention.ms"].value == "1234567"

    until("the new value", retention)


@check("admin", "list_offsets: earliest, latest and newest timestamp")
def _():
    topic = create_topic()
    client = producer()
    for timestamp in (500, 900, 700):
        send_all(client, topic, [b"v"], timestamp=timestamp)

    def offset(spec):
        request = {TopicPartition(topic, 0): spec}
        [answer] = done(
            admin.list_offsets(request, isolation_level=IsolationLevel.READ_COMMITTED)
        ).values()
        return answer.offset

    equal(0, offset(OffsetSpec.earliest()))
    equal(3, offset(OffsetSpec.latest()))
    equal(1, offset(OffsetSpec.max_timestamp()))
    equal(1, offset(OffsetSpec.for_timestamp(600)))


@check("admin", "delete_records")
def _():
    topic = create_topic()
    send_all(producer(), topic, numbered(10))
    [deleted] = done(admin.delete_records([TopicPartition(topic, 0, 4)])).values()
    equal(4, deleted.low_watermark)


@check("admin", "groups are listed, described, altered and deleted")
def _():
    topic = create_topic()
    send_all(producer(), topic, numbered(3))
    group = fresh("group")
    client = consumer(group_id=group)
    client.subscribe([topic])
    take(client, 3)
    client.commit(asynchronous=False)
    [described] = done(admin.describe_consumer_groups([group])).values()
    equal("STABLE", described.state.name)
    equal(1, len(described.members))
    listed = admin.list_consumer_groups().result(60)
    assert group in [entry.group_id for entry in listed.valid]
    client.close()
    request = ConsumerGroupTopicPartitions(group, [TopicPartition(topic, 0, 1)])
    done(admin.alter_consumer_group_offsets([request]))
    [answer] = done(
        admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])
    ).values()
    equal([1], [part.offset for part in answer.topic_partitions])
    done(admin.delete_consumer_groups([group]))
    refused(KafkaError.GROUP_ID_NOT_FOUND, lambda: done(admin.delete_consumer_groups([group])))


if CAN_RESTART:

    @check("restart", "an idempotent producer and a group across kill -9")
    def _():
        topic = create_topic(2)
        reader = member(topic, fresh("group"))
        client = producer(enable_idempotence=True, linger_ms=0)
        sent = numbered(20000)
        delivered = []
        restarted = False
        for n, value in enumerate(sent):
            client.produce(topic, value, on_delivery=lambda error, _: delivered.append(error))
            client.poll(0)
            if n == 0:
                until("the group reads", lambda: reader.has_read(sent[:1]))
            if n == 10000:
                until("some answers", lambda: client.poll(0.05) is not None and len(delivered) > 500)
                restart_broker("kill")
                restarted = True
        assert restarted
        until("all answers", lambda: client.poll(0.05) is not None and len(delivered) == len(sent))
        equal([None], list(set(delivered)))
        until("everything is read", lambda: reader.has_read(sent))
        reader.leave()
        written = [message.value() for message in read_all(topic, len(sent))]
        equal(sorted(sent), sorted(written))

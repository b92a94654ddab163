"""The program that chaos.ts describes, with the client for Python that its argument names."""
import asyncio
import contextlib
import functools
import sys
import time

from jobs import serve

COUNT = 12
NUMBERS = [(f"k{n % 4}".encode(), str(n).encode()) for n in range(COUNT)]


def create_topics(servers):
    from confluent_kafka.admin import AdminClient, NewTopic

    admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})
    for created in admin.create_topics([NewTopic("in", 3), NewTopic("out", 3)]).values():
        created.result()
    while not {"in", "out"} <= admin.list_topics().topics.keys():
        time.sleep(0.02)


def confluent(servers, mode):
    from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

    common, exact = {"bootstrap.servers": servers}, mode == "transaction"
    producer = Producer({**common, "enable.idempotence": exact})
    for key, value in NUMBERS:
        producer.produce("in", value, key)
        producer.flush()
    if exact:
        producer = Producer({**common, "transactional.id": "copier"})
        producer.init_transactions()
    special = {
        "cooperative": {"partition.assignment.strategy": "cooperative-sticky"},
        "kip-848": {"group.protocol": "consumer"},
    }.get(mode, {})
    group = {"group.id": "copier", "auto.offset.reset": "earliest"}
    consumer = Consumer({**common, **group, **special, "enable.auto.commit": mode == "auto"})
    consumer.subscribe(["in"])
    copied = set()
    while len(copied) < COUNT:
        record = consumer.poll(0.1)
        if record is None:
            continue
        if record.error():
            raise KafkaException(record.error())
        at = functools.partial(TopicPartition, "in", record.partition())
        if exact:
            producer.begin_transaction()
            try:
                producer.produce("out", record.value(), record.key())
                member = consumer.consumer_group_metadata()
                producer.send_offsets_to_transaction([at(record.offset() + 1)], member)
                producer.commit_transaction()
            except KafkaException:
                producer.abort_transaction()
                consumer.seek(at(record.offset()))
                continue
        elif record.value() not in copied:
            producer.produce("out", record.value(), record.key())
            producer.flush()
        copied.add(record.value())
        if mode not in ("auto", "transaction"):
            with contextlib.suppress(KafkaException):
                consumer.commit(record, asynchronous=False)
    consumer.close()


def kafka_python(servers, mode):
    from kafka import KafkaConsumer, KafkaProducer, errors

    producer = KafkaProducer(bootstrap_servers=servers.split(","), acks="all")
    for key, value in NUMBERS:
        producer.send("in", value, key).get()
    consumer = KafkaConsumer("in", bootstrap_servers=servers.split(","), group_id="copier",
                             auto_offset_reset="earliest", enable_auto_commit=mode == "auto")
    copied = set()
    while len(copied) < COUNT:
        record = next(consumer)
        if record.value not in copied:
            producer.send("out", record.value, record.key).get()
        copied.add(record.value)
        if mode == "manual":
            with contextlib.suppress(errors.CommitFailedError, errors.RebalanceInProgressError):
                consumer.commit()
    consumer.close()
    producer.close()


async def with_aiokafka(servers, mode):
    from aiokafka import (
        AIOKafkaConsumer,
        AIOKafkaProducer,
        ConsumerRebalanceListener,
        TopicPartition,
        errors,
    )

    in_transaction = asyncio.Lock()

    class Listener(ConsumerRebalanceListener):
        """Lets a rebalance wait for the open transaction, whose record would otherwise come again."""

        async def on_partitions_revoked(self, _revoked):
            async with in_transaction:
                pass

        def on_partitions_assigned(self, _assigned):
            pass

    exact, copied = mode == "transaction", set()
    async with AIOKafkaProducer(bootstrap_servers=servers, acks="all",
                                enable_idempotence=exact) as producer:
        for key, value in NUMBERS:
            await producer.send_and_wait("in", value, key)
    producer = AIOKafkaProducer(bootstrap_servers=servers, acks="all",
                                transactional_id="copier" if exact else None)
    consumer = AIOKafkaConsumer(bootstrap_servers=servers, group_id="copier",
                                auto_offset_reset="earliest", enable_auto_commit=mode == "auto")
    consumer.subscribe(["in"], listener=Listener())
    async with producer, consumer:
        while len(copied) < COUNT:
            record = await consumer.getone()
            offsets = {TopicPartition("in", record.partition): record.offset + 1}
            if exact:
                async with in_transaction, producer.transaction():
                    await producer.send("out", record.value, record.key)
                    await producer.send_offsets_to_transaction(offsets, "copier")
            elif record.value not in copied:
                await producer.send_and_wait("out", record.value, record.key)
            copied.add(record.value)
            if mode == "manual":
                with contextlib.suppress(errors.CommitFailedError, errors.IllegalStateError):
                    await consumer.commit(offsets)


copy = {
    "confluent-kafka": confluent,
    "kafka-python": kafka_python,
    "aiokafka": lambda *job: asyncio.run(with_aiokafka(*job)),
}[sys.argv[1]]


def run(job):
    create_topics(job.servers)
    copy(job.servers, job.mode)


serve(run, "done")

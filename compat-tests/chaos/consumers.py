"""The consumer that consumers.ts describes, with the client for Python that its argument names."""
import asyncio
import contextlib
import sys

import aiokafka
import confluent_kafka
import kafka
from jobs import serve
from kafka.coordinator.assignors.cooperative_sticky import CooperativeStickyAssignor

AUTOMATIC = ("auto", "latest")
WITHOUT_OWN_COMMITS = (*AUTOMATIC, "never")


class Held:
    """Reports the partitions of a consumer."""

    def __init__(self, job):
        self.job, self.partitions = job, set()

    def report(self, partitions):
        self.partitions = partitions
        self.job.say("assigned", ",".join(map(str, partitions)))

    def on_partitions_assigned(self, assigned):
        self.report(self.partitions | {each.partition for each in assigned})

    def on_partitions_revoked(self, revoked):
        self.report(self.partitions - {each.partition for each in revoked})


def confluent(job):
    mode, held, positions = job.mode, Held(job), {}
    special = {
        "latest": {"auto.offset.reset": "latest"},
        "cooperative": {"partition.assignment.strategy": "cooperative-sticky"},
        "static": {"group.instance.id": "one"},
        "kip-848": {"group.protocol": "consumer"},
    }.get(mode, {})
    common = {"bootstrap.servers": job.servers, "log_level": 0}
    group = {"group.id": job.group, "auto.offset.reset": "earliest", "enable.auto.commit": mode in AUTOMATIC}
    if mode == "transaction":
        producer = confluent_kafka.Producer({**common, "transactional.id": job.group})
        producer.init_transactions()

    def on_assign(consumer, partitions):
        if mode == "seek":
            for each in partitions:
                each.offset = positions.get(each.partition, each.offset)
            consumer.assign(partitions)
        held.on_partitions_assigned(partitions)

    with contextlib.closing(confluent_kafka.Consumer({**common, **group, **special})) as consumer:
        if mode == "assign":
            numbers = consumer.list_topics(job.topic).topics[job.topic].partitions
            consumer.assign([confluent_kafka.TopicPartition(job.topic, number) for number in numbers])
        else:
            consumer.subscribe([job.topic], on_assign, lambda _, gone: held.on_partitions_revoked(gone))
        while job.running:
            record = consumer.poll(0.1)
            if record is None:
                continue
            if record.error():
                raise confluent_kafka.KafkaException(record.error())
            job.say("record", record.partition(), record.offset())
            positions[record.partition()] = record.offset() + 1
            if mode == "transaction":
                producer.begin_transaction()
                producer.produce("out", record.value(), record.key())
                offset = confluent_kafka.TopicPartition(job.topic, record.partition(), record.offset() + 1)
                producer.send_offsets_to_transaction([offset], consumer.consumer_group_metadata())
                producer.commit_transaction()
            elif mode not in WITHOUT_OWN_COMMITS:
                consumer.commit(record, asynchronous=False)


def options_of(job):
    """Returns the options that kafka-python and aiokafka have in common."""
    return {
        "bootstrap_servers": job.servers.split(","),
        "group_id": job.group,
        "group_instance_id": "one" if job.mode == "static" else None,
        "auto_offset_reset": "latest" if job.mode == "latest" else "earliest",
        "enable_auto_commit": job.mode in AUTOMATIC,
    }


def kafka_python(job):
    class Listener(Held, kafka.ConsumerRebalanceListener):
        pass

    options = options_of(job)
    if job.mode == "cooperative":
        options["partition_assignment_strategy"] = [CooperativeStickyAssignor]
    with contextlib.ExitStack() as stack:
        consumer = stack.enter_context(contextlib.closing(kafka.KafkaConsumer(**options)))
        if job.mode == "transaction":
            producer = kafka.KafkaProducer(bootstrap_servers=job.servers.split(","), transactional_id=job.group)
            stack.callback(producer.close)
            producer.init_transactions()
        if job.mode == "assign":
            consumer.assign([kafka.TopicPartition(job.topic, n) for n in consumer.partitions_for_topic(job.topic)])
        else:
            consumer.subscribe([job.topic], listener=Listener(job))
        while job.running:
            # kafka-python 3.0.12 may lose its assignment for good if a poll times out during a join.
            for partition, records in consumer.poll(3000).items():
                for record in records:
                    job.say("record", record.partition, record.offset)
                offsets = {partition: kafka.OffsetAndMetadata(records[-1].offset + 1, "", -1)}
                if job.mode == "transaction":
                    producer.begin_transaction()
                    for record in records:
                        producer.send("out", record.value, record.key)
                    producer.send_offsets_to_transaction(offsets, consumer.group_metadata())
                    producer.commit_transaction()
                elif job.mode not in WITHOUT_OWN_COMMITS:
                    consumer.commit(offsets)


async def with_aiokafka(job):
    class Listener(Held, aiokafka.ConsumerRebalanceListener):
        pass

    async with contextlib.AsyncExitStack() as stack:
        consumer = aiokafka.AIOKafkaConsumer(**options_of(job))
        if job.mode != "assign":
            consumer.subscribe([job.topic], listener=Listener(job))
        await stack.enter_async_context(consumer)
        if job.mode == "assign":
            # A consumer of aiokafka knows the partitions of a topic only after it has chosen some.
            consumer.assign([aiokafka.TopicPartition(job.topic, n) for n in range(3)])
        if job.mode == "transaction":
            producer = aiokafka.AIOKafkaProducer(bootstrap_servers=job.servers, transactional_id=job.group)
            await stack.enter_async_context(producer)
        while job.running:
            for partition, records in (await consumer.getmany(timeout_ms=100)).items():
                for record in records:
                    job.say("record", record.partition, record.offset)
                offsets = {partition: records[-1].offset + 1}
                if job.mode == "transaction":
                    async with producer.transaction():
                        for record in records:
                            await producer.send("out", record.value, record.key)
                        await producer.send_offsets_to_transaction(offsets, job.group)
                # aiokafka rebalances in the background, also between two commits of this loop.
                elif job.mode not in WITHOUT_OWN_COMMITS and partition in consumer.assignment():
                    await consumer.commit(offsets)


serve({
    "confluent-kafka": confluent,
    "kafka-python": kafka_python,
    "aiokafka": lambda job: asyncio.run(with_aiokafka(job)),
}[sys.argv[1]], "stopped")

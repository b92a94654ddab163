"""One application of the suite `busy`, which runs until its standard input is closed.

It prints what happens to it as lines of JSON. Its clients keep librdkafka's default timeouts.
"""

import json
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

BOOTSTRAP, NAME, ROLE, *ARGUMENTS = sys.argv[1:]
NO_COORDINATOR = (KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_NOT_AVAILABLE)
ending = threading.Event()


def report(event, **fields):
    # All processes of a machine share the monotonic clock.
    print(json.dumps({"event": event, "at": time.monotonic(), **fields}), flush=True)


def report_error(source, error):
    if error is not None:
        report("error", name=f"{source}: {error.name()}")


COMMON = {
    "bootstrap.servers": BOOTSTRAP,
    "client.id": NAME,
    "error_cb": lambda error: report_error("error_cb", error),
}


def write(topic, partitions):
    """Writes 0, 1, 2 and so on to each partition."""

    def delivered(error, record):
        report_error("delivery", error)
        if error is None:
            report("written", partition=record.partition(), value=int(record.value()))

    producer = Producer({**COMMON, "enable.idempotence": True})
    number = 0
    while not ending.wait(0.1):
        for partition in range(int(partitions)):
            producer.produce(topic, str(number), partition=partition, on_delivery=delivered)
        number += 1
        producer.poll(0)
    producer.flush()


class Member:
    """A consumer in a group. `batch` has the unprocessed records of partitions that it owns."""

    def __init__(self, topic, group, protocol, settings):
        self.batch = []
        self.topic = topic
        membership = {"group.id": group, "group.protocol": protocol}
        self.consumer = Consumer(
            {**COMMON, **membership, "auto.offset.reset": "earliest", **settings}
        )
        self.subscribe()

    def subscribe(self):
        self.consumer.subscribe(
            [self.topic],
            on_assign=self.callback("assigned"),
            on_revoke=self.callback("revoked"),
            on_lost=self.callback("lost"),
        )

    def callback(self, event):
        def changed(_, partitions):
            indexes = [each.partition for each in partitions]
            report(event, partitions=indexes)
            self.batch = [record for record in self.batch if record.partition() not in indexes]

        return changed

    def poll(self, timeout):
        record = self.consumer.poll(timeout)
        if record is not None and record.error() is None:
            self.batch.append(record)
        elif record is not None:
            report_error("poll", record.error())
            # librdkafka does not repeat an OffsetFetch after these errors, and never reads the
            # partitions that it was for.
            if record.error().code() in NO_COORDINATOR:
                self.consumer.unsubscribe()
                self.subscribe()
        return record is not None

    def finish_batch(self):
        for record in self.batch:
            place = {"partition": record.partition(), "offset": record.offset()}
            report("read", **place, value=int(record.value()))
        self.batch = []

    def close(self):
        report("closing")
        self.consumer.close()


def read(topic, group, protocol):
    """Reports each committed record."""
    settings = {
        # Otherwise close() may commit past unread records, as docs/compatibility.md says.
        "enable.auto.offset.store": False,
        "on_commit": lambda error, _: report_error("commit", error),
    }
    member = Member(topic, group, protocol, settings)
    while not ending.is_set():
        member.poll(0.2)
        for record in member.batch:
            member.consumer.store_offsets(record)
        member.finish_batch()
    member.close()


def retried(call, *arguments):
    while True:
        try:
            return call(*arguments)
        except KafkaException as failure:
            report_error(call.__name__, failure.args[0])
            if not failure.args[0].retriable():
                raise


def copy(topic, group, protocol, target):
    """Copies each record to the same partition of the target, exactly once."""
    # The idle limit is the remedy that docs/compatibility.md gives for send_offsets_to_transaction.
    producer = Producer({**COMMON, "transactional.id": NAME, "connections.max.idle.ms": 10_000})
    retried(producer.init_transactions)
    member = Member(topic, group, protocol, {"enable.auto.commit": False})
    while not ending.wait(0.2):
        while member.poll(0):
            pass
        if not member.batch:
            continue
        ends = {record.partition(): record.offset() + 1 for record in member.batch}
        offsets = [TopicPartition(topic, partition, end) for partition, end in ends.items()]
        metadata = member.consumer.consumer_group_metadata()
        producer.begin_transaction()
        try:
            for record in member.batch:
                producer.produce(target, record.value(), partition=record.partition())
            retried(producer.send_offsets_to_transaction, offsets, metadata)
            retried(producer.commit_transaction)
            member.finish_batch()
        except KafkaException as failure:
            if failure.args[0].fatal():
                raise
            # The batch stays, and goes into the next transaction.
            retried(producer.abort_transaction)
    member.close()


def wait_for_end_of_input():
    sys.stdin.read()
    ending.set()


threading.Thread(target=wait_for_end_of_input, daemon=True).start()
{"write": write, "read": read, "copy": copy}[ROLE](*ARGUMENTS)

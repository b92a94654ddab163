"""The tests of ../test-times.ts for librdkafka. Each argument is a setting, as KEY=VALUE."""

import os
import sys
import time
import uuid

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic

SETTINGS = dict(setting.split("=") for setting in sys.argv[1:])
SETTINGS["bootstrap.servers"] = os.environ["KAFKA_BROKERS"]
VALUES = [b"order %d" % at for at in range(10)]


def subscribe(topic: str) -> Consumer:
    consumer = Consumer(SETTINGS | {"group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    return consumer


def send_values(producer: Producer, topic: str) -> None:
    for value in VALUES:
        producer.produce(topic, value, partition=0)
    assert producer.flush(30) == 0


def expect_values(topic: str) -> None:
    consumer = subscribe(topic)
    assert [record.value() for record in consumer.consume(len(VALUES), 30)] == VALUES
    consumer.close()


def test_round_trip(topic: str) -> None:
    send_values(Producer(SETTINGS), topic)
    expect_values(topic)


def test_transaction(topic: str) -> None:
    producer = Producer(SETTINGS | {"transactional.id": topic})
    producer.init_transactions(30)
    producer.begin_transaction()
    send_values(producer, topic)
    producer.commit_transaction(30)
    expect_values(topic)


def test_rebalance(topic: str) -> None:
    members: list[Consumer] = []
    for share in (2, 1):
        members.append(subscribe(topic))
        while not all(len(member.assignment()) == share for member in members):
            for member in members:
                assert member.poll(0.01) is None
        assert {own.partition for member in members for own in member.assignment()} == {0, 1}
    for member in members:
        member.close()


for test in (test_round_trip, test_transaction, test_rebalance):
    name = str(uuid.uuid4())
    start = time.perf_counter()
    admin = AdminClient(SETTINGS)
    admin.create_topics([NewTopic(name, 2, 1)])[name].result()
    test(name)
    admin.delete_topics([name])[name].result()
    del admin
    print((time.perf_counter() - start) * 1000)

import os
import uuid

import pytest
from confluent_kafka import Consumer, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

KAFKA = {"bootstrap.servers": os.environ["KAFKA_BROKERS"]}


@pytest.fixture
def topic():
    name = f"payments-{uuid.uuid4()}"
    admin = AdminClient(KAFKA)
    admin.create_topics([NewTopic(name, num_partitions=1)])[name].result()
    yield name
    admin.delete_topics([name])[name].result()


def take_one(topic):
    group = {"group.id": topic, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer(KAFKA | group)
    try:
        consumer.subscribe([topic])
        message = consumer.poll(30)
        assert message is not None and message.error() is None
        consumer.commit(message, asynchronous=False)
        return message.value()
    except KafkaException:
        pass  # The commit has failed in a rebalance, so the message comes again.
    finally:
        consumer.close()
    return take_one(topic)


def test_a_group_goes_on_after_its_last_commit(topic):
    producer = Producer(KAFKA | {"enable.idempotence": True})
    producer.produce(topic, b"first")
    producer.produce(topic, b"second")
    assert producer.flush(30) == 0

    assert take_one(topic) == b"first"
    assert take_one(topic) == b"second"

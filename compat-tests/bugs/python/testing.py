import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition


class Test(ExitStack):
    """One run of a test. Its clients have the stock settings, but consumers start at offset 0."""

    def __init__(self, brokers, mended):
        super().__init__()
        self.brokers = brokers
        self.mended = mended

    def producer(self, settings):
        producer = Producer({"bootstrap.servers": self.brokers, "log_level": 0, **settings})
        self.callback(producer.close)
        return producer

    def consumer(self, settings):
        usual = {"bootstrap.servers": self.brokers, "log_level": 0, "auto.offset.reset": "earliest"}
        consumer = Consumer({**usual, **settings})
        self.callback(consumer.close)
        return consumer

    def send(self, topic, values):
        """Sends the values in the background, one after the other, and returns a future."""
        producer = self.producer({"enable.idempotence": True})

        def send_all():
            for value in values:
                producer.produce(topic, key=value, value=value)
                assert producer.flush(30) == 0, f"{value} was not sent"
                time.sleep(0.02)

        return self.enter_context(ThreadPoolExecutor(1)).submit(send_all)

    def read(self, topic, count):
        """Waits for the first values of a topic, and returns them sorted."""
        consumer = self.consumer({"group.id": "test", "enable.auto.commit": False})
        partitions = consumer.list_topics(topic, 30).topics[topic].partitions
        consumer.assign([TopicPartition(topic, each, OFFSET_BEGINNING) for each in partitions])
        values = []
        take = lambda: values.extend(record.value().decode() for record in poll(consumer))
        until(f"{topic} has {count} records", lambda: len(values) >= count, take)
        return sorted(values)


def poll(consumer, seconds=0.05):
    """Returns the next record in a list, or an empty list. The client recovers from most errors."""
    record = consumer.poll(seconds)
    if record is not None and record.error() and record.error().fatal():
        raise KafkaException(record.error())
    return [] if record is None or record.error() else [record]


def until(what, condition, step):
    """Repeats a step of the service until the condition holds."""
    deadline = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < deadline, f"not within 30 s: {what}"
        step()


def names(prefix, count):
    return [f"{prefix}-{index:02}" for index in range(count)]

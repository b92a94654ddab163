"""Two services write a customer's events with different clients. librdkafka hashes keys with CRC32
and kafka-python with murmur2, so one customer has two partitions, and no order.
After https://github.com/confluentinc/confluent-kafka-python/issues/1481
"""

from kafka import KafkaProducer
from testing import names


def register(test, customers):
    producer = KafkaProducer(bootstrap_servers=test.brokers, enable_idempotence=True)
    test.callback(producer.close)
    for customer in customers:
        producer.send("customers", key=customer.encode(), value=f"{customer} joined".encode())
    producer.flush()


def erase(test, customers):
    partitioner = {"partitioner": "murmur2_random"} if test.mended else {}
    producer = test.producer({"enable.idempotence": True, **partitioner})
    for customer in customers:
        producer.produce("customers", key=customer, value=f"{customer} left")
    producer.flush()


def test(test):
    customers = names("customer", 5)
    register(test, customers)
    erase(test, customers)
    expected = [f"{customer} {event}" for customer in customers for event in ("joined", "left")]
    assert test.read("customers", 10) == expected

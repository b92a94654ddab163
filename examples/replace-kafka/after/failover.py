import os
import subprocess

from confluent_kafka import Consumer, Producer

KAFKA = {"bootstrap.servers": os.environ["KAFKA_BROKERS"]}


def test_no_order_is_lost_with_its_leader():
    producer = Producer(KAFKA | {"enable.idempotence": True})
    leader = producer.list_topics("orders", 30).topics["orders"].partitions[0].leader
    producer.produce("orders", b"before")
    assert producer.flush(30) == 0

    subprocess.run(["ottla", "cluster", "kill", str(leader)], check=True)
    producer.produce("orders", b"after")
    assert producer.flush(30) == 0

    consumer = Consumer(KAFKA | {"group.id": "shop", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    assert [record.value() for record in consumer.consume(2, 30)] == [b"before", b"after"]
    consumer.close()
    subprocess.run(["ottla", "cluster", "restart", str(leader)], check=True)

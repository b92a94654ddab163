"""The service of this suite. Arguments: a client, and a group if it has one."""
import asyncio
import os
import sys
import time

brokers = os.environ["KAFKA_BROKERS"]
client, group = [*sys.argv[1:], None][:2]


def handle(send, value):
    send("invoices", value)
    time.sleep(0.4)
    send("mails", value)


def with_kafka_python():
    from kafka import KafkaConsumer, KafkaProducer

    producer = KafkaProducer(bootstrap_servers=brokers.split(","))
    for record in KafkaConsumer("orders", bootstrap_servers=brokers.split(","), group_id=group):
        handle(producer.send, record.value)


def with_confluent():
    from confluent_kafka import Consumer, Producer

    producer = Producer({"bootstrap.servers": brokers})
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": group})
    consumer.subscribe(["orders"])
    while True:
        record = consumer.poll(1)
        if record is not None and not record.error():
            handle(producer.produce, record.value())


async def with_aiokafka():
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

    consumer = AIOKafkaConsumer("orders", bootstrap_servers=brokers, group_id=group)
    async with AIOKafkaProducer(bootstrap_servers=brokers) as producer, consumer:
        async for record in consumer:
            await producer.send("invoices", record.value)
            await asyncio.sleep(0.4)
            await producer.send("mails", record.value)


{
    "kafka-python": with_kafka_python,
    "confluent-kafka": with_confluent,
    "aiokafka": lambda: asyncio.run(with_aiokafka()),
}[client]()

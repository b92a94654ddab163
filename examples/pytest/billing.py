"""Writes an invoice for each order, or rejects it. The clients have their default settings."""
import json
import os

from kafka import KafkaConsumer, KafkaProducer

brokers = os.environ["KAFKA_BROKERS"].split(",")
producer = KafkaProducer(bootstrap_servers=brokers)
for record in KafkaConsumer("orders", bootstrap_servers=brokers):
    order = json.loads(record.value)
    if order["count"] > 0:
        invoice = {"order": order["id"], "cents": 250 * order["count"]}
        producer.send("invoices", json.dumps(invoice).encode())
    else:
        producer.send("rejected", record.value)

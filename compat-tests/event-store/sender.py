"""Sends the writes on standard input with librdkafka. senders.ts has the format."""

import sys
import threading
from functools import partial

from confluent_kafka import Producer

KINDS = {
    "INVALID_RECORD": "refused",
    # For the other records of a refused batch.
    "_INVALID_DIFFERENT_RECORD": "refused",
    "DUPLICATE_RESOURCE": "duplicate",
}

producers = {}
printing = threading.Lock()


def serve(producer):
    while True:
        producer.poll(1)


def producer_named(name):
    if name not in producers:
        producers[name] = Producer(
            {
                "bootstrap.servers": sys.argv[1],
                "client.id": name,
                "enable.idempotence": "plain" not in name,
                "partitioner": "consistent_random" if "crc32" in name else "murmur2_random",
                "retry.backoff.ms": 20,
                "reconnect.backoff.ms": 10,
                "reconnect.backoff.max.ms": 200,
            }
        )
        threading.Thread(target=serve, args=[producers[name]], daemon=True).start()
    return producers[name]


def report(number, error, message):
    with printing:
        if error is None:
            print(number, "stored", message.offset(), sep="\t")
        else:
            kind = KINDS.get(error.name(), "unknown")
            print(number, kind, f"{error.name()}: {error.str()}", sep="\t")


for line in sys.stdin:
    number, name, topic, partition, key, expected, value = line.rstrip("\n").split("\t")
    producer_named(name).produce(
        topic,
        key=key or None,
        value=value,
        partition=int(partition),
        headers={"ottla-expected-offset": expected},
        on_delivery=partial(report, number),
    )

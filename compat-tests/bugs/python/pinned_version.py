"""A producer of kafka-python is pinned to the protocol of Kafka 0.10, which Kafka 4 has removed.
After https://github.com/dpkp/kafka-python/issues/1042 and
https://github.com/netscaler/netscaler-observability-exporter/issues/78
"""

from kafka import KafkaProducer
from testing import names


def start_exporter(test):
    version = {"enable_idempotence": True} if test.mended else {"api_version": (0, 10, 1)}
    producer = KafkaProducer(bootstrap_servers=test.brokers, **version)
    test.callback(producer.close)
    return lambda line: producer.send("logs", line.encode()).get(30)


def test(test):
    export = start_exporter(test)
    lines = names("line", 5)
    for line in lines:
        export(line)
    assert test.read("logs", 5) == lines

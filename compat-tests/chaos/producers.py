"""The producer that producers.ts describes, with the client for Python that its argument names."""
import asyncio
import itertools
import sys
import time

import aiokafka
import confluent_kafka
import kafka
from jobs import serve


def turns(job):
    """Yields the next six records, each as its key, its value and the function for its outcome."""

    def record(number):
        start = time.monotonic()

        def report(error=None):
            took = round((time.monotonic() - start) * 1000)
            job.say("failed" if error else "written", number, took, repr(error) if error else "")

        return b"%d" % (number % 12), b"%d" % number, report

    for numbers in itertools.batched(itertools.count(), 6, strict=True):
        if not job.running:
            return
        yield map(record, numbers)


def confluent(job):
    producer = confluent_kafka.Producer({"bootstrap.servers": job.servers, "log_level": 0})
    for records in turns(job):
        for key, value, report in records:
            producer.produce(job.topic, value, key, on_delivery=lambda error, _, report=report: report(error))
        end = time.monotonic() + 0.25
        while (left := end - time.monotonic()) > 0:
            producer.poll(left)
    producer.flush()


def kafka_python(job):
    producer = kafka.KafkaProducer(bootstrap_servers=job.servers.split(","))
    for records in turns(job):
        for key, value, report in records:
            producer.send(job.topic, value, key).add_callback(lambda _, report=report: report()).add_errback(report)
        time.sleep(0.25)
    producer.close()


async def with_aiokafka(job):
    async with aiokafka.AIOKafkaProducer(bootstrap_servers=job.servers) as producer:
        for records in turns(job):
            for key, value, report in records:
                sent = await producer.send(job.topic, value, key)
                sent.add_done_callback(lambda done, report=report: report(done.exception()))
            await asyncio.sleep(0.25)


serve({
    "confluent-kafka": confluent,
    "kafka-python": kafka_python,
    "aiokafka": lambda job: asyncio.run(with_aiokafka(job)),
}[sys.argv[1]], "stopped")

"""After each batch, an importer on aiokafka commits the high watermark of the partition. If it
stops before it has caught up, the records in between are never imported.
After https://github.com/weiboad/kafka-php/pull/188
"""

import asyncio
import time
from contextlib import suppress

from aiokafka import AIOKafkaConsumer
from aiokafka.errors import CommitFailedError
from testing import names


async def import_rows(test, table, count):
    settings = {
        "group_id": "importer",
        "enable_auto_commit": False,
        "auto_offset_reset": "earliest",
    }
    async with AIOKafkaConsumer("rows", bootstrap_servers=test.brokers, **settings) as consumer:
        deadline = time.monotonic() + 30
        while len(table) < count and time.monotonic() < deadline:
            for partition, records in (await consumer.getmany(timeout_ms=100)).items():
                table.update(record.value.decode() for record in records)
                offset = records[-1].offset + 1 if test.mended else consumer.highwater(partition)
                # After a rebalance the rows come again, and importing them twice does no harm.
                with suppress(CommitFailedError):
                    await consumer.commit({partition: offset})


def test(test):
    table = set()
    rows = names("row", 20)
    test.send("rows", rows).result()
    asyncio.run(import_rows(test, table, 20))
    assert table == set(rows), f"never imported: {set(rows) - table}"

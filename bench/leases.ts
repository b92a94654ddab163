import { parseArgs } from 'node:util'
import { startOttla } from '../compat-tests/servers/ottla.ts'
import { LeaseConsumer } from '../src/client/lease-consumer.ts'
import { Producer } from '../src/client/producer.ts'
import { createTopic } from '../src/client/topics.ts'
import { clusterClient } from '../test/cluster-client.ts'

// Measures what waiting records and order by key cost the other records of one partition: the rate
// at which they are leased and accepted, as a ratio to that of a partition with neither.
//
//     npx tsx bench/leases.ts [--records 100000] [--rounds 3]

const { values } = parseArgs({
  options: {
    records: { type: 'string', default: '100000' },
    rounds: { type: 'string', default: '3' },
  },
})
const [records, rounds] = [Number(values.records), Number(values.rounds)]
const VALUE = Buffer.alloc(100, 'x')
const ROWS = [
  { name: 'plain', waiting: 0, keys: 0 },
  { name: '1,000 records wait', waiting: 1_000, keys: 0 },
  { name: '10,000 records wait', waiting: 10_000, keys: 0 },
  { name: 'in order, 10,000 keys', waiting: 0, keys: 10_000 },
  { name: 'in order, 100 keys', waiting: 0, keys: 100 },
]

const server = await startOttla({})
const client = await clusterClient(server.address, { timeoutMs: 30_000 })
try {
  const rates = ROWS.map((): number[] => [])
  for (let round = 0; round < rounds; round++) {
    for (const [index, row] of ROWS.entries()) {
      rates[index]!.push(await rateOf(`jobs-${round}-${index}`, row))
    }
    console.error(`round ${round + 1} of ${rounds}`)
  }
  const median = (all: number[]) => all.toSorted((a, b) => a - b)[all.length >> 1]!
  console.log('| partition | records/s | ratio |\n| --- | ---: | ---: |')
  for (const [index, { name }] of ROWS.entries()) {
    const ratio = median(rates[index]!.map((rate, round) => rate / rates[0]![round]!))
    console.log(`| ${name} | ${Math.round(median(rates[index]!))} | ${ratio.toFixed(2)} |`)
  }
} finally {
  client.close()
  await server.dispose()
}

async function rateOf(topic: string, { waiting, keys }: (typeof ROWS)[number]): Promise<number> {
  await createTopic(client, { name: topic, partitionCount: 1 })
  const producer = new Producer(client, { batchBytes: 16_384 })
  for (let index = 0; index < 2 * waiting + records; index++) {
    const key = keys === 0 ? null : Buffer.from(String(index % keys))
    await producer.send({ topic, key, value: VALUE })
  }
  await producer.flush()
  const options = { groupId: topic, topic, isOrderedByKey: keys > 0 }
  const consumer = new LeaseConsumer(client, { startAt: 'earliest', ...options })
  await consumer.ready()
  let startMs = performance.now()
  // Every other one of the first records waits, which makes the longest state.
  for (let count = -2 * waiting; count < records; ) {
    for (const record of await consumer.next(500)) {
      const waits = record.offset < 2 * waiting && record.offset % 2 === 0
      const notBeforeMs = Date.now() + 3_600_000
      void consumer.settle(record, waits ? { type: 'release', notBeforeMs } : { type: 'accept' })
      if (++count === 0) startMs = performance.now()
    }
  }
  await consumer.close()
  return (records * 1_000) / (performance.now() - startMs)
}

import { expect, it, onTestFinished } from 'vitest'
import { Producer } from '../../../src/client/producer.ts'
import { Reader } from '../../../src/client/reader.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { clusterClient } from '../../cluster-client.ts'

it('returns a compressed fetch in parts, from the position to the end', async () => {
  const broker = await startBroker()
  const client = await clusterClient(broker.bootstrapServers, { timeoutMs: 30_000 })
  onTestFinished(() => {
    client.close()
    return broker.close()
  })
  await broker.createTopics(['zipped'])
  const place = { topic: 'zipped', partition: 0 }
  const record = { ...place, key: null, value: Buffer.alloc(10_000) }
  const producer = new Producer(client, { codec: 'gzip' })
  await (await producer.sendAll(Array.from({ length: 12 }, () => record))).delivery

  const reader = new Reader(client, { reset: 'earliest', maxWaitMs: 0, partBytes: 30_000 })
  reader.assign([{ ...place, offset: 2, endOffset: 10 }])
  const parts: number[][] = []
  while (!reader.isAtEnd) {
    const records = await reader.next(30_000)
    if (records.length > 0) parts.push(records.map(({ offset }) => offset))
  }
  expect(parts).toEqual([
    [2, 3, 4],
    [5, 6, 7],
    [8, 9],
  ])
})

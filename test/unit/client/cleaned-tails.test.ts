import { describe, expect, it, onTestFinished } from 'vitest'
import { cleanedTails } from '../../../src/client/cleaned-tails.ts'
import { alterConfigs, ResourceType } from '../../../src/client/configs.ts'
import { shareOffsets } from '../../../src/client/share-offsets.ts'
import { layoutOf } from '../../../src/gateways/http/events/layout.ts'
import { fetchPages } from '../../../src/gateways/http/events/pages.ts'
import { scan } from '../../../src/services/console/record-scan.ts'
import { Feed } from '../../../src/services/sql/continuous/input/feed.ts'
import { untilEnd } from '../../../src/services/sql/continuous/input/fetcher.ts'
import { StateTopic } from '../../../src/services/state/state-topic.ts'
import { ShareConsumer } from '../../share-consumer.ts'
import { cleanTail, eventually, oneBroker } from '../mirror/side.ts'

const PRICES = { topic: 'prices', partition: 0 }

/** Its topic ends at offset 3, and its last batch at offset 1. */
async function cleanedBroker() {
  const side = await oneBroker({ 'share.coordinator.state.topic.num.partitions': '1' })
  await side.create('prices', 1, { 'cleanup.policy': 'compact' })
  await side.write('prices', ['a=1', 'b=2'])
  await side.write('prices', ['c=3'])
  await cleanTail(side, 'prices', 3)
  expect(await side.range('prices')).toEqual([0, 3])
  return side
}

describe('a log whose last offsets have no batch', () => {
  it('is read to its end by the command line and the services', async () => {
    const side = await cleanedBroker()
    const { client } = side
    expect(await side.must('consume prices --from start -e')).toBe('1\n2\n')

    const keys: string[] = []
    const state = { apply: ({ key }: { key: string }) => keys.push(key), clear: () => undefined }
    await new StateTopic({ client, topic: 'prices', transactionalId: 'one', state }).catchUp()
    expect(keys).toEqual(['a', 'b'])

    const offsets: number[] = []
    for await (const { records, isGap } of scan(client, 'prices', [
      { partition: 0, start: 0, end: 3 },
    ])) {
      expect(isGap).toBe(false)
      offsets.push(...records.map(({ offset }) => offset))
    }
    expect(offsets).toEqual([0, 1])

    const feed = new Feed(PRICES, 0, 3)
    for await (const _ of untilEnd(client, [feed], { maxBytes: 1_000 })) feed.drop(Infinity)
    expect(feed.offset).toBe(3)

    const layout = await layoutOf(client, 'prices')
    const fetch = { layout, leader: layout.leaders[0]!, maxWaitMs: 0, maxBytes: 1_000 }
    const { pages } = await fetchPages(client, { offsets: new Map([[0, 2]]), ...fetch })
    expect([...pages]).toMatchObject([{ from: 2, to: 3, records: [] }])
  })

  it('is passed by a share group', async () => {
    const { client } = await cleanedBroker()
    await alterConfigs(client, { type: ResourceType.group, name: 'app' }, [
      { name: 'share.auto.offset.reset', operation: 'set', value: 'earliest' },
    ])
    const consumer = new ShareConsumer(client, {
      groupId: 'app',
      topics: ['prices'],
      maxWaitMs: 20,
    })
    onTestFinished(() => consumer.close())
    await eventually(async () => {
      for (const record of await consumer.next(20)) await consumer.acknowledge(record, 'accept')
      return (await shareOffsets(client, 'app').catch(() => []))[0]?.offset
    }).toBe(3)
  })

  it('is loaded by a coordinator', async () => {
    const side = await oneBroker()
    await side.create('prices')
    for (const group of ['kept', 'cleaned']) await side.commit(group, 'prices', 7)
    await cleanTail(side, '__consumer_offsets', (await side.range('__consumer_offsets'))[1]!)
    expect(await side.committed('kept', 'prices')).toBe(7)
  })

  it('is not confused with records that did not fit into a response', async () => {
    const side = await cleanedBroker()
    await side.create('orders', 2)
    for (const partition of [0, 1]) await side.write('orders', ['a'], { partition })
    const connection = await side.client.anyBroker()
    const tail = { ...PRICES, offset: 2, endOffset: 3 }
    const unread = [0, 1].map((partition) => ({
      topic: 'orders',
      partition,
      offset: 0,
      endOffset: 1,
    }))
    expect(await cleanedTails(connection, unread)).toEqual([])
    expect(await cleanedTails(connection, [{ ...tail, endOffset: 4 }])).toEqual([])
    expect(await cleanedTails(connection, [tail])).toEqual([tail])
  })
})

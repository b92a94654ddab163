import { readFileSync } from 'node:fs'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { keyIndexFamilies } from '../../../src/broker/metrics/log-families.ts'
import { createPartitions } from '../../../src/client/topics.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { partitionOfKey } from '../../../src/records/key-partition.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { Site, TIERED } from '../../unit/broker/backup/site.ts'
import { oneBroker, untilSame } from '../../unit/mirror/side.ts'

const INDEXED = { 'ottla.key.index': 'true' }
const HISTORY = 'get accounts ann --history'

it('a topic with a key index has the metrics of the manual, and gets no more partitions', async () => {
  const side = await oneBroker()
  await side.create('accounts', 1, INDEXED)
  await side.must('produce accounts -k ann -v opened --expected-offset -1')
  await side.ottla('produce accounts -k ann -v again --expected-offset -1')
  const families = await keyIndexFamilies(side.broker().context)
  const values = Object.fromEntries(families.map((it) => [it.name, [...it.samples][0]?.value]))
  const page = new URL('../../../docs/reference/metrics.md', import.meta.url)
  const documented = readFileSync(page, 'utf8').match(/(?<=^\| `)ottla_key_index_\w+/gm)
  expect(Object.keys(values)).toEqual(documented)
  expect(values).toMatchObject({
    ottla_key_index_ready: 1,
    ottla_key_index_keys: 1,
    ottla_key_index_conflicts_total: 1,
  })
  const more = createPartitions(side.client, [{ name: 'accounts', partitionCount: 2 }])
  await expect(more).rejects.toMatchObject({ code: ErrorCode.INVALID_PARTITIONS })
})

it('a restored cluster builds the index from the bucket', async () => {
  const site = new Site()
  const old = await site.start()
  await old.ask(`topic create accounts -c ottla.key.index=true ${TIERED}`)
  for (const value of ['a', 'b']) await old.write('accounts -k ann', value)
  await old.broker.stop()
  const { node } = await site.restored()
  await node.ask('produce accounts -k ann -v c --expected-offset 1')
  expect(await node.ask(HISTORY)).toBe('a\nb\nc\n')
})

it('the copy of a mirror can be read by key, and takes conditional appends once it stops', async () => {
  const [source, copy] = await Promise.all([oneBroker(), oneBroker()])
  await source.create('accounts', 1, INDEXED)
  await source.must('produce accounts -k ann -v a')
  await copy.must(`mirror create m -s ${source.address}`)
  await untilSame(source, copy, 'accounts')
  expect(await copy.must(HISTORY)).toBe('a\n')
  await copy.must('mirror stop m')
  const stale = await copy.ottla('produce accounts -k ann -v x --expected-offset -1')
  expect(stale.stderr).toMatch(/conflict/i)
  await copy.must('produce accounts -k ann -v b --expected-offset 0')
  expect(await copy.must(HISTORY)).toBe('a\nb\n')
})

it('a snapshot brings the index back with its records', async () => {
  const configs = { 'segment.bytes': 1_000, ...INDEXED }
  await using broker = await startBroker({ topics: [{ name: 'accounts', configs }] })
  broker.clock.freeze()
  const raise = (from: number, count: number) =>
    broker.produce('accounts', [
      { key: 'ann', value: 'x'.repeat(600), expectedOffset: from - 1 },
      ...Array.from({ length: count - 1 }, () => ({ key: 'ann', value: 1 })),
    ])
  for (const from of [0, 3, 6]) await raise(from, 3)
  const snapshot = await broker.snapshot()
  for (const from of [9, 12]) await raise(from, 3)
  await broker.restore(snapshot)
  await expect(raise(15, 1)).rejects.toMatchObject({ currentOffset: 8 })
  await raise(9, 1)
  expect(await broker.history('accounts', 'ann')).toHaveLength(10)
})

it.each([false, true])(
  'loses no write of kafkajs whose sends to two partitions conflict (transactions: %s)',
  async (isTransactional) => {
    const topics = [{ name: 'accounts', partitions: 2, configs: INDEXED }]
    await using broker = await startBroker({ host: HOST, topics })
    const { brokers } = broker
    const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, connectionTimeout: 30_000 })
    const acknowledged = new Map<string, string[]>()
    let conflicts = 0
    const write = async (own: string) => {
      const producer = await connected(
        kafka.producer({
          idempotent: true,
          createPartitioner: Partitioners.DefaultPartitioner,
          retry: { initialRetryTime: 10, retries: 100 },
          ...(isTransactional && { transactionalId: own }),
        }),
      )
      const message = async (key: string, value: string) => {
        const offset = (await broker.history('accounts', key)).at(-1)?.offset ?? -1
        return { key, value, headers: { 'ottla-expected-offset': `${offset}` } }
      }
      const values: string[] = []
      acknowledged.set(own, values)
      for (let tries = 0; values.length < 4; tries++) {
        const messages = [await message(own, `${tries}`), await message('bank', own)]
        if (tries === 1) messages[1]!.headers['ottla-expected-offset'] = '999'
        const transaction = isTransactional ? await producer.transaction() : undefined
        try {
          await (transaction ?? producer).send({ topic: 'accounts', messages })
          await transaction?.commit()
          values.push(`${tries}`)
        } catch (error) {
          expect(error).toMatchObject({ type: 'INVALID_RECORD' })
          conflicts++
          await transaction?.abort()
        }
      }
    }
    const partitionOf = (key: string) => partitionOfKey(Buffer.from(key), 0, key.length, 2)
    const others = [...'abcdefghij'].filter((key) => partitionOf(key) !== partitionOf('bank'))
    await Promise.all(others.slice(0, 3).map(write))
    expect(conflicts).toBeGreaterThan(2)
    for (const [key, values] of acknowledged) {
      const stored = async () => (await broker.history('accounts', key)).map((it) => `${it.value}`)
      await expect.poll(stored).toEqual(values)
    }
  },
)

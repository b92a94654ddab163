import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { listOffsets, OffsetTime } from '../../../../src/client/offsets.ts'
import { TransactionalProducer } from '../../../../src/client/transactional-producer.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { type ToolInput, tool } from './tool-run.ts'

let broker: TestBroker

beforeAll(async () => {
  broker = await startTestBroker({
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
  })
})
afterAll(() => broker.close())

const ottla = (line: string, given: ToolInput = {}) =>
  tool(line.split(' '), { ...given, variables: { KAFKA_BROKERS: `127.0.0.1:${broker.port}` } })

async function told(line: string): Promise<string> {
  const { code, stdout, stderr } = await ottla(line)
  expect([code, stderr], line).toEqual([0, ''])
  return stdout
}

/** Resolves to a function that begins a transaction with these values. */
async function transactionsIn(topic: string) {
  await told(`topic create ${topic} -p 1`)
  const client = await clusterClient(`127.0.0.1:${broker.port}`)
  onTestFinished(() => client.close())
  const producer = new TransactionalProducer(client, { transactionalId: topic })
  await producer.init()
  return async (...values: string[]) => {
    await producer.begin()
    for (const value of values) {
      await (await producer.send({ topic, key: null, value: Buffer.from(value) })).delivery
    }
    return producer
  }
}

describe('ottla consume', () => {
  it('omits aborted records, and counts only records for --tail', async () => {
    const begin = await transactionsIn('paid')
    await (await begin('a', 'b')).commit()
    await (await begin('c')).commit()
    await (await begin('x', 'y', 'z')).abort()
    expect(await told('consume paid --from start -e -f %v')).toBe('abc')
    const tails = ['1', '2', '3', '4', '99', '2 --uncommitted'].map((tail) =>
      told(`consume paid -e -f %v --tail ${tail}`),
    )
    expect(await Promise.all(tails)).toEqual(['c', 'bc', 'abc', 'abc', 'abc', 'yz'])
    const ofKafka = `kafka-console-consumer --bootstrap-server 127.0.0.1:${broker.port}`
    const options = '--topic paid --partition 0 --offset earliest --max-messages 6'
    expect((await ottla(`${ofKafka} ${options}`)).stdout).toBe('a\nb\nc\nx\ny\nz\n')
  })

  it('waits for the records behind an open transaction, and says so', {
    tags: 'system',
  }, async () => {
    const begin = await transactionsIn('held')
    await told('produce held -v a')
    const open = await begin('x')
    await told('produce held -v b')
    const all = 'consume held --from start -e -f %v'
    expect([await told(`${all} --uncommitted`), await told(`${all} --committed`)]).toEqual([
      'axb',
      'a',
    ])
    let ending: Promise<void> | undefined
    const whenTold = () => {
      ending ??= open.abort()
    }
    expect(await ottla(all, { whenTold })).toEqual({
      code: 0,
      stdout: 'ab',
      stderr:
        'ottla: waiting for an open transaction at offset 1 of held-0; --uncommitted reads past it\n',
    })
    await ending
  })
})

it('the largest timestamp is not found at a marker before an open transaction', async () => {
  const begin = await transactionsIn('timed')
  await (await begin('a')).commit()
  const open = await begin()
  const record = { topic: 'timed', key: null, value: null, timestampMs: Date.now() + 60_000 }
  await (await open.send(record)).delivery
  const client = await clusterClient(`127.0.0.1:${broker.port}`)
  onTestFinished(() => client.close())
  const question = [{ topic: 'timed', partition: 0, time: OffsetTime.maxTimestamp }]
  expect(await listOffsets(client, question, 'read_committed')).toMatchObject([{ offset: -1 }])
  expect(await listOffsets(client, question)).toMatchObject([{ offset: 2 }])
})

it('ottla group seek sorts its partitions', async () => {
  await told('topic create tea cake -p 2')
  const rows = JSON.parse(await told('group seek eaters -t tea -t cake -p 1,0 --to start -o json'))
  expect(rows).toMatchObject([
    ...[0, 1].map((partition) => ({ topic: 'cake', partition })),
    ...[0, 1].map((partition) => ({ topic: 'tea', partition })),
  ])
})

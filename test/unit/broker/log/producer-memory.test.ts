import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { RETRY_HORIZON_MS } from '../../../../src/broker/log/producers/producer-ids.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { batchOf, TOPIC_ID, testEnv, topicConfig } from './harness.ts'

const batchBy = (producerId: number, more = {}) =>
  batchOf(['v'], { producerId, producerEpoch: 0, baseSequence: 0, ...more })

async function open(env = testEnv(new MemoryDisk())) {
  const config = BrokerConfig.of({ 'ottla.memory.bytes': `${2 ** 27}`, 'ottla.storage': 'memory' })
  const { account } = config.memory
  // Groups leave room for a few thousand ids.
  account.meter('ottla.groups.max', () => 19_000)
  const logs = await LogManager.open({ env, config, directories: ['/data'], nodeId: 1 })
  const owner = { config: () => topicConfig(), flushPolicy: () => 'os' as const, onProgress() {} }
  const [busy, other] = await Promise.all([0, 1].map((at) => logs.create('t', at, TOPIC_ID, owner)))
  return { env, account, logs, busy, other }
}

/** Appends batches of new producers until one is refused, and returns its id. */
function fill(log): number {
  let id = 0
  while (id < 100_000 && log.append(batchBy(id), 'client', 0).errorCode === ErrorCode.NONE) id++
  return id
}

it('in little memory new producer ids wait, and no id is dropped that may still retry', async () => {
  const { env, busy, other } = await open()
  const max = fill(busy)
  env.clock.advance(RETRY_HORIZON_MS - 20_000)
  expect(busy.append(batchBy(max), 'client', 0).errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
  expect(env.lines.at(-1)?.message).toMatch(/new producer ids are refused.*ottla.memory.bytes/)
  expect(busy.append(batchBy(0), 'client', 0).baseOffset).toBe(0)
  expect(busy.append(batchBy(1, { baseSequence: 1 }), 'client', 0).baseOffset).toBe(max)
  expect(other.append(batchBy(max), 'client', 0).errorCode).toBe(ErrorCode.NONE)
  const returning = batchBy(max + 1, { baseSequence: 7 })
  expect(busy.append(returning, 'client', 0).errorCode).toBe(ErrorCode.NONE)
  env.clock.advance(30_000)
  expect(busy.append(batchBy(max), 'client', 0).errorCode).toBe(ErrorCode.NONE)
  expect(busy.producerCount).toBe(3)
})

it('ids that were idle before a restart make room at once, also for another kind', async () => {
  const before = await open()
  fill(before.busy)
  await before.logs.close(-1, true)
  before.env.clock.advance(RETRY_HORIZON_MS + 1)
  const { account, busy } = await open(before.env)
  expect(busy.producerCount).toBeGreaterThan(1_000)
  expect(account.roomFor('ottla.groups.max')).toBeGreaterThan(1_000)
  expect(busy.producerCount).toBe(0)
})

it('a follower keeps all ids that its leader took', async () => {
  const { busy, account } = await open()
  const max = Math.floor(account.roomFor('ottla.producer.ids.max'))
  for (let id = 0; id < 2 * max; id++) {
    busy.append(batchBy(id, { baseOffset: id, leaderEpoch: 0 }), 'replication', 0)
  }
  expect([busy.logEndOffset, busy.producerCount]).toEqual([2 * max, 2 * max])
})

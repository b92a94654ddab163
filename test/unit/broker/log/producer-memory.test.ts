import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { RETRY_HORIZON_MS } from '../../../../src/broker/log/producers/producer-ids.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { batchOf, TOPIC_ID, testEnv, topicConfig } from './harness.ts'

const batchBy = (producerId: number, more = {}) =>
  batchOf(['v'], { producerId, producerEpoch: 0, baseSequence: 0, ...more })

async function open() {
  const env = testEnv(new MemoryDisk())
  const config = BrokerConfig.of({ 'ottla.memory.bytes': `${2 ** 27}`, 'ottla.storage': 'memory' })
  const logs = await LogManager.open({ env, config, directories: ['/data'], nodeId: 1 })
  const owner = { config: () => topicConfig(), flushPolicy: () => 'os' as const, onProgress() {} }
  const [busy, other] = await Promise.all([0, 1].map((at) => logs.create('t', at, TOPIC_ID, owner)))
  return { env, busy, other, max: config.get('ottla.producer.ids.max') }
}

it('in little memory new producer ids wait, and no id is dropped that may still retry', async () => {
  const { env, busy, other, max } = await open()
  env.clock.advance(RETRY_HORIZON_MS)
  for (let id = 0; id < max; id++) busy.append(batchBy(id), 'client', 0)
  env.clock.advance(RETRY_HORIZON_MS - 20_000)
  expect(busy.append(batchBy(max), 'client', 0).errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
  expect(env.lines.at(-1)?.message).toMatch(/ottla.producer.ids.max.*ottla.memory.bytes/)
  expect(busy.append(batchBy(0), 'client', 0).baseOffset).toBe(0)
  expect(busy.append(batchBy(1, { baseSequence: 1 }), 'client', 0).baseOffset).toBe(max)
  expect(other.append(batchBy(max), 'client', 0).errorCode).toBe(ErrorCode.NONE)
  env.clock.advance(30_000)
  expect(busy.append(batchBy(max), 'client', 0).errorCode).toBe(ErrorCode.NONE)
  expect(busy.producerCount).toBe(2)
})

it('a follower keeps all ids that its leader took', async () => {
  const { busy, max } = await open()
  for (let id = 0; id < 2 * max; id++) {
    busy.append(batchBy(id, { baseOffset: id, leaderEpoch: 0 }), 'replication', 0)
  }
  expect([busy.logEndOffset, busy.producerCount]).toEqual([2 * max, 2 * max])
})

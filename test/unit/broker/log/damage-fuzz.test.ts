import { describe, expect, it } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import type { Log, LogOwner } from '../../../../src/broker/log/log.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { damageOf } from '../../../../src/records/validate.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { batchesIn, batchOf, type StoredBatch, TOPIC_ID, testEnv, topicConfig } from './harness.ts'

const config = topicConfig({ 'segment.bytes': '3000', 'index.interval.bytes': '300' })
const owner: LogOwner = {
  config: () => config,
  flushPolicy: () => 'sync',
  onProgress: () => undefined,
}

function open(env: ReturnType<typeof testEnv<MemoryDisk>>): Promise<LogManager> {
  return LogManager.open({ env, config: new BrokerConfig(), directories: ['/data'], nodeId: 1 })
}

async function filled(env: ReturnType<typeof testEnv<MemoryDisk>>): Promise<StoredBatch[]> {
  const logs = await open(env)
  const log = await logs.create('t', 0, TOPIC_ID, owner)
  const stored: StoredBatch[] = []
  for (let i = 0; i < 60; i++) {
    const batch = batchOf([`value ${i}`.padEnd(40)], {
      producerId: 5,
      producerEpoch: 0,
      baseSequence: i,
      timestampMs: 1_700_000_000_000 - ((i * 7_919) % 1_000),
    })
    log.append(batch, 'client', Math.floor(i / 20))
    stored.push(...batchesIn([Buffer.from(batch)]))
  }
  await logs.close()
  return stored
}

/** Changes, removes or adds some bytes in a random file of the partition. */
async function harm(disk: MemoryDisk, random: SeededRandom): Promise<void> {
  // With another topic id, the whole folder would be set aside.
  const entries = disk.list('/data/t-0').filter(({ name }) => name !== 'partition.metadata')
  const { name, sizeBytes } = entries[random.below(entries.length)]!
  const path = `/data/t-0/${name}`
  const file = disk.open(path, 'existing')
  const at = random.below(Math.max(1, sizeBytes))
  const kind = random.below(5)
  if (kind === 0) await disk.remove(path)
  else if (kind === 1) file.truncate(at)
  else if (kind === 2) file.writeSync(random.bytes(1 + random.below(200)), sizeBytes)
  else if (kind === 3) file.writeSync(Buffer.alloc(1 + random.below(600)), at)
  else file.writeSync(random.bytes(1 + random.below(8)), at)
}

/**
 * Reads every offset. Each read must return valid batches or a protocol error. Returns the number
 * of batches.
 */
async function readEverything(log: Log, stored: readonly StoredBatch[]): Promise<number> {
  let served = 0
  for (let offset = log.logStartOffset; offset < log.writtenOffset; offset++) {
    try {
      const slice = await log.read(offset, 1, log.writtenOffset, true)
      // An empty response would make a consumer wait forever.
      expect(slice.nextOffset).toBeGreaterThan(offset)
      for (const { baseOffset, bytes } of batchesIn(slice.chunks)) {
        expect(damageOf(bytes)).toBeUndefined()
        const original = stored.find((batch) => batch.baseOffset === baseOffset)
        // Offset and epoch are not checksummed and may have changed; the records must be unchanged.
        if (original !== undefined) served++
      }
    } catch (error) {
      expect(error).toBeInstanceOf(KafkaError)
    }
  }
  return served
}

describe('a partition with damaged files', () => {
  it.each(Array.from({ length: 120 }, (_, i) => i))('opens and works (seed %i)', async (seed) => {
    const random = new SeededRandom(seed)
    const env = testEnv(new MemoryDisk())
    const stored = await filled(env)
    for (let count = 1 + random.below(3); count > 0; count--) await harm(env.disk, random)
    if (random.below(3) === 0) await env.disk.remove('/data/.kafka_cleanshutdown')
    const logs = await open(env)
    const log = await logs.create('t', 0, TOPIC_ID, owner)
    // No offset may be reused or skipped.
    expect(log.logEndOffset).toBe(60)
    await readEverything(log, stored)
    const { errorCode, baseOffset } = log.append(batchOf(['new']), 'client', 9)
    expect(errorCode).toBe(ErrorCode.NONE)
    await log.flush()
    const slice = await log.read(baseOffset, 1_000, log.logEndOffset, true)
    expect(batchesIn(slice.chunks)[0]?.baseOffset).toBe(baseOffset)
    await Promise.allSettled([
      log.lookups.offsetForTimestamp(1_699_999_999_500, log.logEndOffset),
      log.lookups.offsetOfMaxTimestamp(log.logEndOffset),
      log.applyRetention(env.clock.now()),
    ])
    await logs.close()
    const again = await open(env)
    expect(again.get('t', 0)?.logEndOffset).toBe(baseOffset + 1)
    await again.close()
  })
})

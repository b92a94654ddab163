import { expect } from 'vitest'
import { ErrorCode } from '#protocol'
import {
  formatCheckpoint,
  parseChecked,
} from '../../../../src/broker/log/checkpoints/checkpoint-files.ts'
import { OwnCheckpoints } from '../../../../src/broker/log/checkpoints/own-checkpoints.ts'
import { Log, type LogOptions } from '../../../../src/broker/log/log.ts'
import { type LogEnv, makeContext } from '../../../../src/broker/log/log-context.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import type { TopicConfig } from '../../../../src/config/topic-config.ts'
import type { Disk } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { baseOffsetOf, lastOffsetOf, sizeOf } from '../../../../src/records/batch.ts'
import { type BatchToBuild, buildBatch } from '../../../../src/records/build.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { ManualClock, NOW_MS } from '../../manual-clock.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'

export interface TestEnv<D extends Disk> extends LogEnv {
  readonly clock: ManualClock
  readonly disk: D
  /** Warnings and errors. */
  readonly lines: readonly LogLine[]
}

export function testEnv<D extends Disk>(disk: D, clock = new ManualClock()): TestEnv<D> {
  const lines: LogLine[] = []
  const logger = recordingLogger(lines, ['warn', 'error'])
  return { clock, disk, random: new SeededRandom(7), logger, lines }
}

export const TOPIC_ID = 'AAAAAAAAQACAAAAAAAAAAQ'

export function topicConfig(overrides: Record<string, string> = {}): TopicConfig {
  return new BrokerConfig().topicConfig(new Map(Object.entries(overrides)))
}

export type OpenOptions = Partial<LogOptions> & { overrides?: Record<string, string> }

export async function openLog(env: LogEnv, options: OpenOptions = {}): Promise<Log> {
  const config = topicConfig(options.overrides)
  const { directory = '/data/t-0' } = options
  const home = new OwnCheckpoints(env, directory)
  return Log.open({
    context: makeContext(env),
    home,
    hints: home.read(),
    directory,
    topic: 't',
    partition: 0,
    topicId: TOPIC_ID,
    config: () => config,
    flushPolicy: () => 'sync',
    onProgress: () => undefined,
    ...options,
  })
}

export function memoryLog(options: OpenOptions = {}): Promise<Log> {
  return openLog(testEnv(new MemoryDisk()), options)
}

/** Builds a batch with these values, as sent by a producer. */
export function batchOf(values: readonly string[], options: Partial<BatchToBuild> = {}): Buffer {
  return buildBatch({
    records: values.map((value) => ({
      key: Buffer.from(`k${value.slice(0, 10)}`),
      value: Buffer.from(value),
    })),
    timestampMs: NOW_MS,
    ...options,
  })
}

/** Appends a record and returns its offset. */
export function append(log: Log, value: string, timestampMs = NOW_MS, epoch = 0): number {
  const result = log.append(batchOf([value], { timestampMs }), 'client', epoch)
  expect(result.errorCode).toBe(ErrorCode.NONE)
  return result.baseOffset
}

/** Appends a record and syncs it in its segment: a paused log avoids the write-ahead log. */
export async function storeInSegment(log: Log, value: string): Promise<void> {
  append(log, value)
  log.pause()
  await log.flush()
  log.resume()
}

/** Returns the files with this suffix in the folder of the log that `openLog` opens. */
export function files(disk: Disk, suffix: string): string[] {
  const names = disk.list('/data/t-0').map(({ name }) => name)
  return names.filter((name) => name.endsWith(suffix))
}

/** Returns a file of offsets without its checksum, as Kafka would have written it. */
export function checkpointText(disk: Disk, path: string): string {
  const file = parseChecked(disk.readWhole(path))
  return file === undefined ? '' : formatCheckpoint(file.entries).toString()
}

/** Waits for a turn of the event loop, in which accepted batches are written. */
export function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(() => setImmediate(resolve)))
}

/** Waits until the condition is true, for a limited number of turns. */
export async function until(condition: () => boolean): Promise<void> {
  for (let turns = 0; turns < 100_000; turns++) {
    if (condition()) return
    await turn()
  }
  throw new Error('it never came true')
}

export interface StoredBatch {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly bytes: Buffer
}

export function batchesIn(chunks: readonly Buffer[]): StoredBatch[] {
  const batches: StoredBatch[] = []
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += sizeOf(chunk, at)) {
      batches.push({
        baseOffset: baseOffsetOf(chunk, at),
        lastOffset: lastOffsetOf(chunk, at),
        bytes: chunk.subarray(at, at + sizeOf(chunk, at)),
      })
    }
  }
  return batches
}

/** Reads all batches of the log, in several steps. */
export async function readAll(log: Log, maxBytes = 100_000): Promise<StoredBatch[]> {
  const batches: StoredBatch[] = []
  let offset = log.logStartOffset
  while (offset < log.writtenOffset) {
    const slice = await log.read(offset, maxBytes, log.writtenOffset, true)
    if (slice.sizeBytes === 0) break
    batches.push(...batchesIn(slice.chunks))
    offset = slice.nextOffset
  }
  return batches
}

import { randomBytes } from 'node:crypto'
import { afterEach, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import {
  CheckPool,
  MAX_CHECKED_AHEAD,
  MAX_CLOSED_CONNECTIONS,
  MAX_CONNECTION_BYTES,
  MAX_POOL_BYTES,
  RETRY_MS,
} from '../../../../src/broker/log/checker/check-pool.ts'
import { IDLE_MS } from '../../../../src/broker/log/checker/check-thread.ts'
import { type AppendRules, admit } from '../../../../src/broker/log/writing/append-check.ts'
import { findingsOf } from '../../../../src/broker/log/writing/plain-records.ts'
import type { StartThread } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { stampCrc, stampMaxTimestamp } from '../../../../src/records/batch.ts'
import { DEFAULT_DECOMPRESSION_LIMITS as limits } from '../../../../src/records/codecs/codec.ts'
import { recompress } from '../../../../src/records/decompress.ts'
import { expectedOffsetHeader } from '../../../../src/records/expected-offset.ts'
import { NOW_MS } from '../../manual-clock.ts'
import { batchOf, testEnv, topicConfig } from './harness.ts'
import { HeldThreads } from './held-threads.ts'

const pools: CheckPool[] = []
afterEach(() => {
  for (const pool of pools.splice(0)) pool.stop()
})

/** Has two threads, of which a connection may use one. */
function openPool(startThread?: StartThread) {
  const threads = new HeldThreads()
  const { clock, logger, lines } = testEnv(new MemoryDisk())
  const pool = new CheckPool({ startThread: startThread ?? threads.start, cores: 1, clock, logger })
  pools.push(pool)
  const connect = () => {
    const connection = { closed: false }
    const submit = (batch: Buffer, rules = rulesWith()) => pool.submit(connection, batch, rules)
    const check = async (batch: Buffer, rules = rulesWith()) => {
      const submitted = submit(batch, rules)
      await pool.finished(connection, submitted)
      return submitted.apply(batch)
    }
    return { connection, submit, check }
  }
  return { pool, threads, clock, lines, connect }
}

function rulesWith(overrides: Record<string, string> = {}): AppendRules {
  return { config: topicConfig(overrides), nowMs: NOW_MS, limits, validatesCompressed: true }
}

const packed = (values: string[], codec = 4) => recompress(batchOf(values), codec, 3, limits)
const cheap = packed(['cheap'])
const expensive = packed(['x'.repeat(1 << 20)])

it('a thread passes on the records for a key index, and a condition without one', async () => {
  const { threads, connect } = openPool()
  threads.passAll()
  const records = [{ key: Buffer.from('k'), value: null, headers: [expectedOffsetHeader(1)] }]
  const batch = () => recompress(batchOf([], { records }), 4, 3, limits)
  const findings = async (overrides: Record<string, string>) =>
    findingsOf((await connect().check(batch(), rulesWith(overrides))) as Buffer)
  expect(await findings({})).toEqual({ records: undefined, isConditional: true })
  for (const type of ['producer', 'gzip']) {
    const found = await findings({ 'ottla.key.index': 'true', 'compression.type': type })
    expect(Buffer.from(found?.records ?? [])).toEqual(batchOf([], { records }).subarray(61))
  }
})

it('a thread decides as the event loop does, in every codec', async () => {
  const { threads, connect } = openPool()
  threads.passAll()
  const { check } = connect()
  const values = Array.from({ length: 500 }, (_, index) => `value ${index} `.repeat(20))
  const topics: Record<string, string>[] = [
    {},
    { 'message.timestamp.type': 'LogAppendTime' },
    { 'max.decompressed.message.bytes': '100' },
    ...['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'].map((type) => ({
      'compression.type': type,
    })),
  ]
  for (const codec of [0, 1, 2, 3, 4]) {
    const good = packed(values, codec)
    const [wrongTime, broken] = [Buffer.from(good), Buffer.from(good)]
    stampMaxTimestamp(wrongTime, 5)
    broken.fill(255, 70, 200)
    for (const batch of [good, wrongTime, broken]) {
      stampCrc(batch)
      for (const rules of topics.map(rulesWith)) {
        const results = [await check(Buffer.from(batch), rules), admit(Buffer.from(batch), rules)]
        const [there, here] = results.map((it) => (Buffer.isBuffer(it) ? it.toString('hex') : it))
        expect(there).toEqual(here)
      }
    }
  }
  const huge = packed([randomBytes(3 << 20).toString('base64')], 3)
  expect(await check(huge, rulesWith({ 'max.message.bytes': '9000000' }))).toBe(huge)
})

it('one connection leaves a thread to the others, and the least served goes first', async () => {
  const { threads, connect } = openPool()
  const [first, second, modest] = [connect(), connect(), connect()]
  for (let count = 0; count < 3; count++) first.submit(expensive)
  expect(threads.held).toHaveLength(1)
  for (let count = 0; count < 3; count++) second.submit(expensive)
  for (let count = 0; count < 3; count++) modest.submit(cheap)
  expect(threads.held).toHaveLength(2)
  await threads.held.shift()!.pass()
  for (let count = 0; count < 3; count++) {
    expect(threads.held.at(-1)!.sizeBytes).toBe(cheap.length)
    await threads.held.pop()!.pass()
  }
  expect(threads.held.at(-1)!.sizeBytes).toBe(expensive.length)
})

it('results that wait are limited, and never keep the next batch from its check', async () => {
  const { pool, threads, connect } = openPool()
  const { connection, submit, check } = connect()
  const rules = rulesWith({ 'compression.type': 'uncompressed', 'max.message.bytes': '2000000' })
  const checks = Array.from({ length: MAX_CHECKED_AHEAD + 1 }, () => submit(expensive, rules))
  while (threads.held.length > 0) await threads.held.pop()!.pass()
  expect(threads.replies).toBe(MAX_CHECKED_AHEAD)
  expect(pool.isFullFor(connection)).toBe(true)
  threads.passAll()
  expect(await check(cheap)).toBe(cheap)
  expect(checks.at(-1)!.state).toBe('queued')
  for (const each of checks) await pool.finished(connection, each)
  expect(pool.isFullFor(connection)).toBe(false)
})

it('a full pool checks only the next batch of each connection', async () => {
  const { pool, threads, connect } = openPool()
  const [hoarder, other] = [connect(), connect()]
  pool.hold(hoarder.connection, MAX_CONNECTION_BYTES)
  expect(pool.isFullFor(other.connection)).toBe(false)
  pool.hold(hoarder.connection, MAX_POOL_BYTES)
  expect(pool.isFullFor(other.connection)).toBe(true)
  const ahead = other.submit(cheap)
  threads.passAll()
  expect(await other.check(cheap)).toBe(cheap)
  expect(ahead.state).toBe('queued')
  pool.cancel(other.connection, ahead)
})

it('work of closed connections is kept up to a limit', async () => {
  const { threads, connect } = openPool()
  const results = Array.from({ length: 2 + MAX_CLOSED_CONNECTIONS + 1 }, () => {
    const { connection, check } = connect()
    connection.closed = true
    return check(cheap)
  })
  threads.passAll()
  expect((await Promise.all(results)).filter((result) => result !== cheap)).toMatchObject([
    { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER },
  ])
})

it('threads start on demand, and end when they are idle or the pool stops', async () => {
  const { pool, threads, clock, lines, connect } = openPool()
  const { check } = connect()
  expect(threads.alive).toBe(0)
  threads.passAll()
  await check(cheap)
  await check(cheap)
  expect(threads.alive).toBe(1)
  await clock.advance(IDLE_MS)
  expect(threads.alive).toBe(0)
  threads.isHolding = true
  const unfinished = [check(cheap), check(cheap)]
  expect(threads.alive).toBe(1)
  pool.stop()
  expect(await Promise.all([...unfinished, check(cheap)])).toEqual(Array(3).fill(undefined))
  expect(threads.alive).toBe(0)
  expect(lines).toEqual([])
})

it('after the death of a thread there is no verdict for a while, then a new thread', async () => {
  const { threads, clock, lines, connect } = openPool()
  const { check } = connect()
  const results = [check(cheap), check(cheap)]
  threads.held.pop()!.kill()
  expect(await Promise.all(results)).toEqual([undefined, undefined])
  expect(await check(cheap)).toBeUndefined()
  expect(lines.map(({ message }) => message)).toEqual(['a thread that checks batches failed'])
  threads.passAll()
  await clock.advance(RETRY_MS)
  expect(await check(cheap)).toBe(cheap)
})

it('a thread that cannot start gives no verdict', async () => {
  const { connect, lines } = openPool(() => {
    throw new Error('Worker initialization failure: EMFILE')
  })
  expect(await connect().check(cheap)).toBeUndefined()
  expect(lines).toHaveLength(1)
})

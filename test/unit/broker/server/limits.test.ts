import { describe, expect, test } from 'vitest'
import type { FetchResponseDraft } from '#protocol'
import type { ApiTable } from '../../../../src/broker/api/api-row.ts'
import {
  type HandlerResult,
  NO_RESPONSE,
  type RequestContext,
} from '../../../../src/broker/api/request-context.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { ConnectionRates } from '../../../../src/broker/quota/connection-rates.ts'
import type { CloseReason } from '../../../../src/broker/server/closing-log.ts'
import { serverLimits } from '../../../../src/broker/server/server-limits.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { RawClient, requestFrame } from '../../../raw-client.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { fetch, heartbeat, produce as produceRecords } from './frames.ts'
import { answered, frozenClock, Latch, serve } from './harness.ts'

const KIB = 1024
const MIB = 1024 * KIB

const joinRequest = {
  groupId: 'g',
  sessionTimeoutMs: 1000,
  memberId: '',
  protocolType: 'consumer',
  protocols: [],
}

function produce(correlationId: number, recordsBytes: number): Buffer {
  return produceRecords(correlationId, 1, Buffer.alloc(recordsBytes))
}

const apis: ApiTable = { Heartbeat: { versions: [0, 4], handle: () => ({ errorCode: 0 }) } }

/** Waits until the server has closed the connection. */
function parkedFetch({ caller }: RequestContext): Promise<HandlerResult<'Fetch'>> {
  return new Promise((resolve) => caller.onClose(() => resolve({ responses: [] })))
}

function fetchOf(bytes: number): FetchResponseDraft {
  const partition = {
    partitionIndex: 0,
    errorCode: 0,
    highWatermark: 0,
    records: [Buffer.alloc(bytes)],
  }
  return { responses: [{ topic: 't', partitions: [partition] }] }
}

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setImmediate(resolve))
}

describe('malformed input closes only its own connection', () => {
  const length = (bytes: number) => {
    const prefix = Buffer.alloc(4)
    prefix.writeInt32BE(bytes)
    return prefix
  }
  const unknownKey = heartbeat(1)
  unknownKey.writeInt16BE(999, 4)
  const negativeKey = heartbeat(1)
  negativeKey.writeInt16BE(-1, 4)
  const unknownVersion = heartbeat(1)
  unknownVersion.writeInt16BE(5, 6)
  const cut = heartbeat(1).subarray(0, -8)
  cut.writeInt32BE(cut.length - 4)
  const cases: [string, Buffer, CloseReason][] = [
    ['a negative length', length(-1), 'malformed request'],
    ['length zero', length(0), 'malformed request'],
    ['a length over the limit', length(100 * MIB + 1), 'malformed request'],
    ['HTTP', Buffer.from('GET / HTTP/1.1\r\nHost: x\r\n\r\n'), 'malformed request'],
    ['TLS', Buffer.from('16030100a5010000a10303', 'hex'), 'malformed request'],
    ['an unknown api key', unknownKey, 'unsupported api or version'],
    ['a negative api key', negativeKey, 'unsupported api or version'],
    ['an unsupported version', unknownVersion, 'unsupported api or version'],
    ['a header that ends early', Buffer.concat([length(3), Buffer.alloc(3)]), 'malformed request'],
    ['a body that ends early', cut, 'malformed request'],
  ]

  test.each(cases)('%s', async (_name, bytes, reason) => {
    const { connect, closeReasons, log } = await serve(apis)
    const [attacker, other] = [await connect(), await connect()]
    await answered(attacker, 1)
    attacker.send(bytes)
    await attacker.closing()
    await answered(other, 2)
    expect(closeReasons()).toEqual([reason])
    expect(log.filter(({ level }) => level === 'warn')).toMatchObject([{ fields: { reason } }])
  })

  test('earlier requests are still answered', async () => {
    const { connect } = await serve(apis)
    const client = await connect()
    client.send(Buffer.concat([heartbeat(1), heartbeat(2), unknownKey, heartbeat(3)]))
    await client.closing()
    expect(client.correlationIds).toEqual([1, 2])
  })

  test('text from clients is escaped and truncated in the log', async () => {
    const { connect, log } = await serve(apis)
    const client = await connect()
    const clientId = `\u001b[2J\r\n\u202e${'x'.repeat(100)}`
    client.send(heartbeat(1, 'g', clientId))
    client.send(Buffer.alloc(4))
    await client.closing()
    expect(log.at(-1)!.fields['clientId']).toBe(`\\u{1b}[2J\\u{d}\\u{a}\\u{202e}${'x'.repeat(100)}`)
  })

  test('many bad clients cause a single log line', async () => {
    const { connect, closeReasons, log } = await serve(apis, { clock: frozenClock() })
    for (let index = 0; index < 50; index++) {
      const client = await connect()
      client.send(Buffer.alloc(4))
      await client.closing()
    }
    expect(closeReasons()).toEqual(['malformed request'])
    expect(log.filter(({ level }) => level === 'warn').length).toBe(1)
  })
})

describe('deadlines', () => {
  test('a large length followed by silence', async () => {
    const { connect, server, closeReasons } = await serve(apis, {
      keys: { 'ottla.connection.frame.timeout.ms': '100' },
    })
    const client = await connect()
    const prefix = Buffer.alloc(4)
    prefix.writeInt32BE(100 * MIB)
    client.send(prefix)
    await client.closing()
    expect(closeReasons()).toEqual(['request arrives too slowly'])
    expect(server.memory.usedBytes).toBe(0)
  })

  test('a frame below the minimum rate', async () => {
    const { connect, closeReasons } = await serve(apis, {
      keys: { 'ottla.connection.frame.timeout.ms': '100' },
    })
    const client = await connect()
    await answered(client, 1)
    const prefix = Buffer.alloc(4)
    prefix.writeInt32BE(100 * KIB)
    client.send(prefix)
    while (!client.closed) {
      await client.sendThrough(Buffer.alloc(1))
      await new Promise((resolve) => setTimeout(resolve, 5))
    }
    expect(closeReasons()).toEqual(['request arrives too slowly'])
  })

  test('a frame at the minimum rate may take longer than the timeout', async () => {
    const clock = frozenClock()
    const { connect } = await serve(apis, {
      clock,
      keys: {
        'ottla.connection.frame.timeout.ms': '100',
        'ottla.connection.frame.min.bytes.per.second': '100',
      },
    })
    const [client, other] = [await connect(), await connect()]
    const slow = heartbeat(3)
    const pieceBytes = 5
    for (let sent = 0; sent + pieceBytes < slow.length; sent += pieceBytes) {
      await client.sendThrough(slow.subarray(sent, sent + pieceBytes))
      // The server has received the previous piece by then.
      await answered(other, sent)
      await clock.advance(45)
    }
    const lastBytes = slow.length % pieceBytes || pieceBytes
    client.send(slow.subarray(-lastBytes))
    await client.responses(1)
    expect(client.correlationIds).toEqual([3])
  })

  test('a complete request may wait longer than the frame timeout', async () => {
    const clock = frozenClock()
    const poll = new Latch<HandlerResult<'Fetch'>>()
    const { connect, server } = await serve(
      { ...apis, Fetch: { versions: [4, 12], handle: () => poll.promise } },
      { clock, keys: { 'ottla.connection.frame.timeout.ms': '100' } },
    )
    const client = await connect()
    const groupId = 'g'.repeat(40 * KIB)
    const long = heartbeat(2, groupId)
    client.send(Buffer.concat([fetch(1), long.subarray(0, 100)]))
    await until(() => server.memory.usedBytes > 8 * KIB)
    await client.sendThrough(long.subarray(100))
    await answered(await connect(), 3)
    await clock.advance(60_000)
    poll.release({ responses: [] })
    await client.responses(2)
    expect(client.correlationIds).toEqual([1, 2])
  })

  test('a client that has sent much of a frame must keep sending', async () => {
    const clock = frozenClock()
    const { connect, server, closeReasons } = await serve(apis, {
      clock,
      keys: { 'queued.max.request.bytes': String(MIB) },
    })
    const [silent, other] = [await connect(), await connect()]
    silent.send(produce(1, 2 * MIB).subarray(0, 1.5 * MIB))
    await until(() => server.memory.isExhausted)
    other.send(heartbeat(1))
    await clock.advance(60_000)
    await other.responses(1)
    expect(closeReasons()).toEqual(['request arrives too slowly'])
  })

  test('a follower is read while producers hold twice the memory of requests', async () => {
    const { connect, server } = await serve(
      {
        Produce: { versions: [3, 9], handle: () => new Promise(() => {}) },
        Fetch: {
          versions: [4, 12],
          handle: ({ caller }) => {
            caller.isFollower = true
            return fetchOf(1)
          },
        },
      },
      { keys: { 'queued.max.request.bytes': String(MIB) } },
    )
    const [follower, producer] = [await connect(), await connect()]
    follower.send(fetch(1))
    await follower.responses(1)
    producer.send(produce(1, 3 * MIB))
    await until(() => server.memory.isOverdrawn)
    follower.send(fetch(2))
    await follower.responses(2)
    expect(follower.correlationIds).toEqual([1, 2])
  })

  test('a silent connection without authentication is closed as idle', async () => {
    const { connect, closeReasons } = await serve(apis, {
      keys: { 'ottla.connection.handshake.timeout.ms': '50', 'connections.max.idle.ms': '400' },
    })
    const silent = await connect()
    await silent.closing()
    expect(closeReasons()).toEqual(['idle'])
  })

  test('an idle connection is closed, but not one that waits for its answer', async () => {
    const polls: Latch<HandlerResult<'Fetch'>>[] = []
    const clock = frozenClock()
    const { connect, closeReasons } = await serve(
      {
        ...apis,
        Fetch: {
          versions: [4, 12],
          handle: () => {
            polls.push(new Latch())
            return polls.at(-1)!.promise
          },
        },
      },
      { clock, keys: { 'connections.max.idle.ms': '150' } },
    )
    const [idle, waiting] = [await connect(), await connect()]
    waiting.send(fetch(1))
    await until(() => polls.length === 1)
    await answered(idle, 1)
    await clock.advance(200)
    await idle.closing()
    expect(closeReasons()).toEqual(['idle'])
    expect(waiting.closed).toBe(false)
    polls[0]!.release({ responses: [] })
    await waiting.responses(1)
    await clock.advance(200)
    await waiting.closing()
  })

  test('answers for a client that never reads are limited, then the connection closes', async () => {
    let fetches = 0
    const unsentBytes: number[] = []
    const { connect, closeReasons } = await serve(
      {
        ...apis,
        Fetch: {
          versions: [4, 12],
          handle: () => {
            fetches++
            return fetchOf(MIB)
          },
        },
      },
      {
        onUnsentChanged: (bytes) => unsentBytes.push(bytes),
        keys: {
          'ottla.connection.write.timeout.ms': '300',
          'ottla.connection.queued.response.max.bytes': String(2 * MIB),
        },
      },
    )
    const [deaf, other] = [await connect(), await connect()]
    deaf.socket.pause()
    deaf.send(Buffer.concat(Array.from({ length: 500 }, (_, index) => fetch(index))))
    while (!closeReasons().includes('answers are not read')) {
      await answered(other, other.frames.length)
    }
    // The kernel's buffers on both sides of a loopback connection add to our limit.
    expect(fetches).toBeLessThan(30)
    expect(Math.max(...unsentBytes)).toBeGreaterThan(MIB)
    expect(unsentBytes.at(-1)).toBe(0)
    deaf.socket.resume()
    await deaf.closing()
  })

  test('a client that reads slowly is not closed', async () => {
    const clock = frozenClock()
    const { connect, closeReasons } = await serve(
      { ...apis, Fetch: { versions: [4, 12], handle: () => fetchOf(40 * MIB) } },
      { clock, keys: { 'ottla.connection.write.timeout.ms': '500' } },
    )
    const slow = await connect()
    slow.send(fetch(1))
    // Reads two megabytes at intervals, in total for longer than the timeout.
    while (slow.frames.length === 0 && !slow.closed) {
      const enough = slow.socket.bytesRead + 2 * MIB
      slow.socket.resume()
      await until(() => slow.socket.bytesRead >= enough || slow.frames.length > 0 || slow.closed)
      slow.socket.pause()
      await clock.advance(40)
    }
    expect(slow.frames.length).toBe(1)
    expect(closeReasons()).toEqual([])
  })
})

test('a flood of requests is handled in portions and does not block other clients', async () => {
  const { connect } = await serve(apis)
  const [flood, other] = [await connect(), await connect()]
  const count = 20_000
  flood.send(Buffer.concat(Array.from({ length: count }, (_, index) => heartbeat(index))))
  await answered(other, 1)
  expect(flood.frames.length).toBeLessThan(count)
  await flood.responses(count)
  expect(flood.correlationIds).toEqual(Array.from({ length: count }, (_, index) => index))
})

test('a flood of requests that take long lets other clients go first', async () => {
  let handled = 0
  const handle = () => {
    handled++
    const endMs = performance.now() + 2
    while (performance.now() < endMs);
    return { errorCode: 0 }
  }
  const { connect } = await serve({ ...apis, LeaveGroup: { versions: [0, 5], handle } })
  const [flood, other] = [await connect(), await connect()]
  const leaveGroup = (correlationId: number) =>
    requestFrame('LeaveGroup', 5, correlationId, { groupId: 'g', members: [] })
  flood.send(Buffer.concat(Array.from({ length: 60 }, (_, index) => leaveGroup(index))))
  await answered(other, 1)
  expect(handled).toBeLessThan(30)
  await flood.responses(60)
  expect(flood.correlationIds).toEqual(Array.from({ length: 60 }, (_, index) => index))
})

describe('request memory', () => {
  /** Each Produce waits until the test releases it. */
  function slowProduce(): { table: ApiTable; latches: Latch<HandlerResult<'Produce'>>[] } {
    const latches: Latch<HandlerResult<'Produce'>>[] = []
    return {
      latches,
      table: {
        ...apis,
        Produce: {
          versions: [3, 9],
          pipelined: 'always',
          handle: () => {
            latches.push(new Latch())
            return latches.at(-1)!.promise
          },
        },
      },
    }
  }

  test('reading stops while requests in progress hold too much memory, and resumes as they are answered', async () => {
    const { table, latches } = slowProduce()
    const { connect, server } = await serve(table, {
      keys: { 'queued.max.request.bytes': String(4 * MIB) },
    })
    const clients = await Promise.all(Array.from({ length: 10 }, () => connect()))
    for (const client of clients) client.send(produce(1, MIB))
    await until(() => server.memory.isExhausted)
    const late = await connect()
    late.send(heartbeat(7))
    let answeredCount = 0
    while (answeredCount < 10) {
      await until(() => latches.length > answeredCount)
      expect(server.memory.usedBytes).toBeLessThanOrEqual(6 * MIB)
      latches[answeredCount++]!.release({ responses: [] })
    }
    await Promise.all(clients.map((client) => client.responses(1)))
    await late.responses(1)
    expect(server.memory.usedBytes).toBe(0)
  })

  test('at most 64 KiB are read ahead while a request waits', async () => {
    const { table, latches } = slowProduce()
    const { connect, server } = await serve(table)
    const client = await connect()
    const count = 50_000
    const flood = Array.from({ length: count }, (_, index) => heartbeat(index))
    client.send(Buffer.concat([produce(1, 100), ...flood]))
    await until(() => server.memory.usedBytes >= 64 * KIB)
    const other = await connect()
    for (let index = 0; index < 20; index++) await answered(other, index)
    expect(server.memory.usedBytes).toBeLessThanOrEqual(130 * KIB)
    latches[0]!.release({ responses: [] })
    await client.responses(count + 1)
    expect(client.correlationIds.length).toBe(count + 1)
    expect(server.memory.usedBytes).toBe(0)
  })

  test('incomplete frames that fill the memory do not block each other forever', async () => {
    const { table, latches } = slowProduce()
    const { connect, server } = await serve(table, {
      keys: { 'queued.max.request.bytes': String(MIB) },
    })
    const clients = await Promise.all(Array.from({ length: 6 }, () => connect()))
    const frames = clients.map(() => produce(1, MIB))
    for (const [index, client] of clients.entries())
      client.send(frames[index]!.subarray(0, 300 * KIB))
    await until(() => server.memory.isExhausted)
    for (const [index, client] of clients.entries()) client.send(frames[index]!.subarray(300 * KIB))
    for (let count = 0; count < clients.length; count++) {
      await until(() => latches.length > count)
      latches[count]!.release({ responses: [] })
    }
    await Promise.all(clients.map((client) => client.responses(1)))
    expect(server.memory.usedBytes).toBe(0)
  })

  test('clients that disappear in the middle of their frames are closed together', async () => {
    const clock = frozenClock()
    const { connect, server } = await serve(apis, {
      clock,
      keys: { 'queued.max.request.bytes': String(MIB) },
    })
    const other = await connect()
    const silent = await Promise.all(Array.from({ length: 30 }, () => connect()))
    for (const client of silent) client.send(produce(1, 60 * KIB).subarray(0, 50 * KIB))
    await until(() => server.memory.isExhausted)
    other.send(heartbeat(1))
    await other.responses(1)
    await clock.advance(40_000)
    expect(server.memory.isExhausted).toBe(false)
  })

  test.each([
    ['have only begun', 1_000, 10 * MIB, 8, 5_000],
    ['have sent a part', 70, 10 * MIB, 50 * KIB, 5_000],
    ['are small', 300, 31 * KIB, 30 * KIB, 35_000],
  ])(
    'frames that %s and stall are closed together, and soon',
    async (_, count, frameBytes, sentBytes, withinMs) => {
      const clock = frozenClock()
      const { connect, server } = await serve(apis, {
        clock,
        keys: { 'queued.max.request.bytes': String(4 * MIB) },
      })
      const other = await connect()
      const stalled = await Promise.all(Array.from({ length: count }, () => connect()))
      // A connection that is accepted while the clock runs gets its deadline late.
      await until(() => server.connectionCount === count + 1)
      const beginning = produce(1, frameBytes).subarray(0, sentBytes)
      for (const client of stalled) client.send(beginning)
      await until(() => server.memory.isExhausted)
      other.send(heartbeat(1))
      await other.responses(1)
      await clock.advance(withinMs)
      expect(server.memory.isExhausted).toBe(false)
    },
  )

  test('small requests of others are served while incomplete frames fill the memory', async () => {
    const { connect, server } = await serve(apis, {
      clock: frozenClock(),
      keys: { 'queued.max.request.bytes': String(4 * MIB) },
    })
    const [before, ...greedy] = await Promise.all(Array.from({ length: 6 }, () => connect()))
    for (const client of greedy) client.send(produce(1, 2 * MIB).subarray(0, MIB))
    await until(() => server.memory.isExhausted)
    const after = await connect()
    for (let index = 0; index < 3; index++) {
      await answered(before!, index)
      await answered(after, index)
    }
    expect(server.memory.isExhausted).toBe(true)
  })

  test('a producer that wants no answers goes on while incomplete frames fill the memory', async () => {
    const { table, latches } = slowProduce()
    const { connect, server } = await serve(table, {
      clock: frozenClock(),
      keys: { 'queued.max.request.bytes': String(4 * MIB) },
    })
    const [producer, ...greedy] = await Promise.all(Array.from({ length: 6 }, () => connect()))
    producer!.send(produce(1, 100))
    await until(() => latches.length === 1)
    for (const client of greedy) client.send(produce(1, 2 * MIB).subarray(0, MIB))
    await until(() => server.memory.isExhausted)
    latches[0]!.release(NO_RESPONSE)
    await answered(producer!, 2)
  })

  test('a moment without memory closes no client that pauses', async () => {
    const clock = frozenClock()
    const { table, latches } = slowProduce()
    const { connect, server } = await serve(table, {
      clock,
      keys: { 'queued.max.request.bytes': String(MIB) },
    })
    const [pausing, busy] = [await connect(), await connect()]
    const frame = produce(1, 100 * KIB)
    pausing.send(frame.subarray(0, 50 * KIB))
    await until(() => server.memory.usedBytes > 50 * KIB)
    await clock.advance(5_000)
    busy.send(produce(1, MIB))
    await until(() => latches.length === 1)
    await clock.advance(1_000)
    latches[0]!.release({ responses: [] })
    await busy.responses(1)
    pausing.send(frame.subarray(50 * KIB))
    await until(() => latches.length === 2 || pausing.closed)
    expect(pausing.closed).toBe(false)
    latches[1]!.release({ responses: [] })
    await pausing.responses(1)
  })

  test('frames that already have their memory are completed concurrently', async () => {
    const { table, latches } = slowProduce()
    const { connect, server } = await serve(table, {
      keys: { 'queued.max.request.bytes': String(MIB) },
    })
    const [silent, client] = [await connect(), await connect()]
    const frame = produce(1, 600 * KIB)
    for (const each of [silent, client]) each.send(frame.subarray(0, 300 * KIB))
    await until(() => server.memory.isExhausted)
    client.send(frame.subarray(300 * KIB))
    await until(() => latches.length === 1)
    latches[0]!.release({ responses: [] })
    await client.responses(1)
  })

  test('a complete request that waits for its turn is not treated as an incomplete frame', async () => {
    const { table, latches } = slowProduce()
    const poll = new Latch<HandlerResult<'Fetch'>>()
    const { connect, server } = await serve(
      { ...table, Fetch: { versions: [4, 12], handle: () => poll.promise } },
      { keys: { 'queued.max.request.bytes': String(MIB) } },
    )
    const [waiting, client] = [await connect(), await connect()]
    waiting.send(Buffer.concat([fetch(1), produce(2, 600 * KIB)]))
    await until(() => server.memory.usedBytes >= 600 * KIB)
    const frame = produce(1, 900 * KIB)
    client.send(frame.subarray(0, 300 * KIB))
    await until(() => server.memory.isExhausted)
    client.send(frame.subarray(300 * KIB))
    await until(() => latches.length > 0)
    latches[0]!.release({ responses: [] })
    await client.responses(1)
    poll.release({ responses: [] })
    await waiting.responses(1)
  })

  test('a frame that began after reading had stopped is completed', async () => {
    const { table, latches } = slowProduce()
    const poll = new Latch<HandlerResult<'Fetch'>>()
    const { connect, server } = await serve(
      { ...table, Fetch: { versions: [4, 12], handle: () => poll.promise } },
      { keys: { 'queued.max.request.bytes': String(MIB) } },
    )
    const [polling, client] = [await connect(), await connect()]
    const frame = produce(3, 2 * MIB)
    polling.send(Buffer.concat([fetch(1), heartbeat(2), frame.subarray(0, 40 * KIB)]))
    await until(() => server.memory.usedBytes >= 40 * KIB)
    client.send(produce(1, MIB))
    await until(() => latches.length === 1 && server.memory.isExhausted)
    poll.release({ responses: [] })
    await polling.responses(2)
    polling.send(frame.subarray(40 * KIB))
    latches[0]!.release({ responses: [] })
    await client.responses(1)
    await until(() => latches.length === 2)
    latches[1]!.release({ responses: [] })
    await polling.responses(3)
  })

  test.each([
    [3, 400 * KIB],
    [30, 40 * KIB],
  ])('%i long polls of %i bytes do not take the memory from all others', async (count, bytes) => {
    const clock = frozenClock()
    const { connect, server, closeReasons } = await serve(
      { ...apis, Fetch: { versions: [4, 12], handle: parkedFetch } },
      { clock, keys: { 'queued.max.request.bytes': String(MIB) } },
    )
    const clients = await Promise.all(Array.from({ length: count }, () => connect()))
    const forgotten = [{ topic: 'x'.repeat(bytes), partitions: [0] }]
    const long = requestFrame('Fetch', 12, 1, {
      maxWaitMs: 1,
      minBytes: 1,
      topics: [],
      forgottenTopicsData: forgotten,
    })
    const [poll, other] = [await connect(), await connect()]
    poll.send(fetch(1))
    await answered(other, 1)
    for (const client of clients) client.send(long)
    await until(() => server.memory.isExhausted)
    other.send(heartbeat(2))
    await clock.advance(10_000)
    await other.responses(2)
    expect(closeReasons()).toEqual(['a long request waits for too much memory'])
    await until(() => clients.some(({ closed }) => closed))
    expect(clients.every(({ closed }) => closed)).toBe(false)
    expect(poll.closed).toBe(false)
    for (const client of [poll, ...clients]) client.destroy()
  })

  test.each([1, 2, 3, 4])(
    'all is free after clients have sent, stalled and left at random (%i)',
    async (seed) => {
      const random = new SeededRandom(seed)
      const clock = frozenClock()
      const { table, latches } = slowProduce()
      const { connect, server } = await serve(table, {
        clock,
        keys: { 'queued.max.request.bytes': String(MIB) },
      })
      const clients: RawClient[] = []
      const release = (count: number) => {
        for (const latch of latches.splice(0, count)) latch.release({ responses: [] })
      }
      for (let step = 0; step < 200; step++) {
        if (step % 10 === 0) clients.push(await connect())
        const client = random.pick(clients)
        const frame = produce(step, random.pick([100, 20 * KIB, 200 * KIB, MIB]))
        const sentBytes = random.oneIn(3) ? random.below(frame.length) : frame.length
        if (random.oneIn(10)) client.destroy()
        else if (!client.closed) client.send(frame.subarray(0, sentBytes))
        if (random.oneIn(3)) release(1)
        if (random.oneIn(3)) await clock.advance(100)
      }
      for (const client of clients) client.destroy()
      while (server.connectionCount > 0) {
        await clock.advance(1_000)
        release(latches.length)
      }
      await until(() => server.memory.usedBytes === 0)
      await answered(await connect(), 1)
    },
  )

  const nothing = Buffer.alloc(0)
  const impossibleLength = Buffer.alloc(4)
  test.each([
    ['short requests', 40 * KIB, nothing],
    ['long requests', 400 * KIB, nothing],
    ['long requests followed by garbage', 400 * KIB, impossibleLength],
  ])('%s that wait for other members hold no memory', async (_, bytes, behind) => {
    const joining = new Latch<HandlerResult<'JoinGroup'>>()
    let joins = 0
    const handle = () => {
      joins++
      return joining.promise
    }
    const { connect, server } = await serve(
      { ...apis, JoinGroup: { versions: [0, 9], handle, outlivesFrame: true } },
      { keys: { 'queued.max.request.bytes': String(MIB) } },
    )
    const client = await connect()
    const join = requestFrame('JoinGroup', 9, 1, { ...joinRequest, reason: 'x'.repeat(bytes) })
    client.send(Buffer.concat([join, behind]))
    await until(() => joins === 1)
    expect(server.memory.usedBytes).toBe(0)
    joining.release({ errorCode: 0, members: [], protocolName: null, leader: '', memberId: 'm' })
    await (behind === nothing ? client.responses(1) : client.closing())
    expect(server.memory.usedBytes).toBe(0)
  })

  test('a waiting request counts with the memory that it takes', async () => {
    const { connect, server } = await serve({
      ...apis,
      Fetch: { versions: [4, 12], handle: parkedFetch, heldPerByte: 7 },
    })
    const client = await connect()
    client.send(fetch(1))
    await until(() => server.memory.usedBytes > 0)
    expect(server.memory.usedBytes).toBe(7 * (fetch(1).length - 4))
    client.destroy()
    await until(() => server.memory.usedBytes === 0)
  })

  test('a single frame above the limit is still accepted', async () => {
    const { table, latches } = slowProduce()
    const { connect } = await serve(table, {
      keys: { 'queued.max.request.bytes': String(64 * KIB) },
    })
    const client = await connect()
    client.send(produce(1, 5 * MIB))
    await until(() => latches.length > 0)
    latches[0]!.release({ responses: [] })
    await client.responses(1)
  })
})

describe('connections', () => {
  test('limited per address', async () => {
    const { connect, server, closeReasons } = await serve(apis, {
      keys: { 'max.connections.per.ip': '3' },
    })
    const clients = [await connect(), await connect(), await connect()]
    for (const client of clients) await answered(client, 1)
    const refused = await connect()
    await refused.closing()
    expect(closeReasons()).toEqual(['too many connections from one address'])
    clients[0]!.destroy()
    while (server.connectionCount === 3) await answered(clients[1]!, 2)
    await answered(await connect(), 1)
  })

  test('limited in total, by configuration and by file descriptors', async () => {
    const { connect, closeReasons } = await serve(apis, {
      keys: { 'max.connections': '100' },
      openFiles: 5,
    })
    const clients = [await connect(), await connect(), await connect()]
    for (const client of clients) await answered(client, 1)
    const refused = await connect()
    await refused.closing()
    expect(closeReasons()).toEqual(['too many connections'])
  })

  test('some are reserved for internal listeners', async () => {
    const plain = { host: '127.0.0.1', port: 0, securityProtocol: 'PLAINTEXT' } as const
    const { connect, ports, server } = await serve(apis, {
      keys: { 'max.connections': '33' },
      listeners: [
        { name: 'CLIENTS', ...plain },
        { name: 'BROKERS', ...plain, internal: true },
      ],
    })
    await answered(await connect(), 1)
    const refused = await connect()
    await refused.closing()
    const broker = await RawClient.connect(ports[1]!)
    await answered(broker, 1)
    expect(server.connectionCount).toBe(2)
    broker.destroy()
  })

  test('limited per address with overrides; the default leaves some for other addresses', async () => {
    const keys = {
      'max.connections.per.ip': '1',
      'max.connections.per.ip.overrides': '10.0.0.1:5,127.0.0.1:2',
    }
    const { connect, closeReasons } = await serve(apis, { keys })
    const clients = [await connect(), await connect()]
    for (const client of clients) await answered(client, 1)
    await (await connect()).closing()
    expect(closeReasons()).toEqual(['too many connections from one address'])
    expect(serverLimits(BrokerConfig.of({}), 1_000)).toMatchObject({
      maxConnections: 600,
      maxConnectionsPerAddress: 540,
    })
  })

  test('limited per listener', async () => {
    const plain = { host: '127.0.0.1', port: 0, securityProtocol: 'PLAINTEXT' } as const
    const layer = { key: 'listener.name.few.max.connections', value: '1', source: 'test' }
    const { connect, ports } = await serve(apis, {
      config: new BrokerConfig([layer]),
      listeners: [
        { name: 'FEW', ...plain },
        { name: 'MANY', ...plain },
      ],
    })
    await answered(await connect(), 1)
    await (await connect()).closing()
    const many = [await RawClient.connect(ports[1]!), await RawClient.connect(ports[1]!)]
    for (const client of many) await answered(client, 1)
    for (const client of many) client.destroy()
  })

  test('above the creation rate they wait; above the quota of an address they are refused after a delay', async () => {
    const store = new MetadataStore('cluster')
    const config = BrokerConfig.of({ 'max.connection.creation.rate': '4', 'quota.window.num': '2' })
    const clock = frozenClock()
    const connectionRates = new ConnectionRates(config, clock, store)
    store.announce()
    const { connect, closeReasons } = await serve(apis, { clock, config, connectionRates })
    const clients = await Promise.all(Array.from({ length: 6 }, () => connect()))
    for (const client of clients) client.send(heartbeat(1))
    // Four at once, the fifth after a quarter of a second, the sixth after half a second.
    const served = () => clients.filter(({ frames }) => frames.length === 1).length
    for (const count of [4, 5, 6]) {
      await until(() => served() >= count)
      await clock.advance(230)
      expect(served()).toBe(count)
      await clock.advance(30)
    }
    const entity = [{ type: 'ip', name: null }]
    const quota = { entity, key: 'connection_creation_rate', value: 1 }
    store.committed([{ type: 'ClientQuotaRecord', ...quota }], 0)
    const [first, second] = [await connect(), await connect()]
    await answered(first, 1)
    await clock.advance(1_100)
    await second.closing()
    expect(closeReasons()).toEqual(['too many new connections from one address'])
  })

  test('2,000 at the same time', async () => {
    const { connect, server } = await serve(apis)
    const clients = await Promise.all(Array.from({ length: 2000 }, () => connect()))
    for (const [index, client] of clients.entries()) client.send(heartbeat(index))
    await Promise.all(clients.map((client) => client.responses(1)))
    expect(clients.map((client) => client.correlationIds[0])).toEqual(
      clients.map((_, index) => index),
    )
    expect(server.connectionCount).toBe(2000)
  })
})

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test, vi } from 'vitest'
import {
  ApiKey,
  ErrorCode,
  type HeartbeatResponseDraft,
  KafkaError,
  type ProduceResponseDraft,
} from '#protocol'
import { BrokenInvariant } from '../../../../src/base/assert.ts'
import type { ApiTable } from '../../../../src/broker/api/api-row.ts'
import {
  CLOSE_CONNECTION,
  type HandlerResult,
  NO_RESPONSE,
  type RequestContext,
} from '../../../../src/broker/api/request-context.ts'
import { NodeDisk } from '../../../../src/env/node/disk/disk.ts'
import { requestFrame, responseIn } from '../../../raw-client.ts'
import { fetch, heartbeat, produce } from './frames.ts'
import { answered, frozenClock, Latch, serve } from './harness.ts'

function leaveGroup(memberCount: number, correlationId = 0): Buffer {
  const members = Array.from({ length: memberCount }, () => ({ memberId: 'member' }))
  return requestFrame('LeaveGroup', 5, correlationId, { groupId: 'g', members })
}

const echoHeartbeat: ApiTable = {
  Heartbeat: {
    versions: [0, 4],
    handle: (_context, request) => ({ errorCode: request.groupId.length, throttleTimeMs: 0 }),
  },
}

const produced: ProduceResponseDraft = { responses: [] }

/** A Produce handler whose answers the test releases. */
function manualProduce(begin: (context: RequestContext) => void = () => {}): {
  apis: ApiTable
  started: number[]
  respond: (index: number) => void
} {
  const started: number[] = []
  const latches: Latch<HandlerResult<'Produce'>>[] = []
  return {
    started,
    respond: (index) => latches[index]!.release(produced),
    apis: {
      ...echoHeartbeat,
      Produce: {
        versions: [3, 11],
        pipelined: 'always',
        handle: (context, request) => {
          begin(context)
          started.push(request.topicData[0]!.partitionData[0]!.records![0]!)
          const latch = new Latch<HandlerResult<'Produce'>>()
          latches.push(latch)
          return latch.promise
        },
      },
    },
  }
}

describe.each(['user buffer', 'data'] as const)('reading by %s', (reading) => {
  test('a request that arrives byte by byte is answered', async () => {
    const { connect } = await serve(echoHeartbeat, { reading })
    const client = await connect()
    for (const byte of heartbeat(11, 'abc')) await client.sendThrough(Buffer.from([byte]))
    await client.responses(1)
    const response = client.frames[0]!
    expect(response.readInt32BE(0)).toBe(11)
    expect(responseIn('Heartbeat', 4, response).errorCode).toBe(3)
  })

  test('many requests in one write are answered in order', async () => {
    const { connect } = await serve(echoHeartbeat, { reading })
    const client = await connect()
    const ids = Array.from({ length: 5000 }, (_, index) => index)
    client.send(Buffer.concat(ids.map((id) => heartbeat(id))))
    await client.responses(ids.length)
    expect(client.correlationIds).toEqual(ids)
  })

  test('a request of 10 MB arrives intact', async () => {
    const seen: Buffer[] = []
    const { connect } = await serve(
      {
        Produce: {
          versions: [3, 9],
          handle: (_context, request) => {
            seen.push(request.topicData[0]!.partitionData[0]!.records!)
            return produced
          },
        },
      },
      { reading },
    )
    const client = await connect()
    const records = Buffer.alloc(10_000_000)
    for (let index = 0; index < records.length; index += 4) records.writeInt32BE(index, index)
    client.send(Buffer.concat([produce(1, 1, records), produce(2, 1, Buffer.from('small'))]))
    await client.responses(2)
    expect(client.correlationIds).toEqual([1, 2])
    expect(seen[0]!.equals(records)).toBe(true)
    expect(seen[1]!.toString()).toBe('small')
  })
})

test('pipelined requests start at once and are answered in order', async () => {
  const { apis, started, respond } = manualProduce()
  const { connect } = await serve(apis)
  const client = await connect()
  client.send(Buffer.concat([1, 2, 3].map((id) => produce(id, -1, Buffer.from([id])))))
  const probe = await connect()
  await answered(probe, 99)
  expect(started).toEqual([1, 2, 3])
  respond(2)
  respond(1)
  await answered(probe, 100)
  expect(client.frames).toEqual([])
  respond(0)
  await client.responses(3)
  expect(client.correlationIds).toEqual([1, 2, 3])
})

test('a pipelined request that is to be alone is answered before the next one starts', async () => {
  const { apis, started, respond } = manualProduce((context) => {
    context.nextWaits = 'for the response'
  })
  const { connect } = await serve(apis)
  const client = await connect()
  client.send(Buffer.concat([1, 2].map((id) => produce(id, -1, Buffer.from([id])))))
  await answered(await connect(), 99)
  expect(started).toEqual([1])
  respond(0)
  await client.responses(1)
  respond(1)
  await client.responses(2)
  expect(client.correlationIds).toEqual([1, 2])
})

test('a pipelined request can hold the next one up for part of its time', async () => {
  const latch = new Latch<void>()
  const { apis, started, respond } = manualProduce((context) => {
    if (started.length === 0) context.nextWaits = latch.promise
  })
  const { connect } = await serve(apis)
  const client = await connect()
  client.send(Buffer.concat([1, 2].map((id) => produce(id, -1, Buffer.from([id])))))
  const probe = await connect()
  await answered(probe, 99)
  expect(started).toEqual([1])
  latch.release()
  await answered(probe, 100)
  expect(started).toEqual([1, 2])
  respond(1)
  respond(0)
  await client.responses(2)
  expect(client.correlationIds).toEqual([1, 2])
})

test('short requests may overlap where long ones must not', async () => {
  const started: number[] = []
  const latches: Latch<HandlerResult<'LeaveGroup'>>[] = []
  const { connect } = await serve({
    ...echoHeartbeat,
    LeaveGroup: {
      versions: [0, 5],
      pipelined: 'if short',
      handle: (_context, { members }) => {
        started.push(members.length)
        const latch = new Latch<HandlerResult<'LeaveGroup'>>()
        latches.push(latch)
        return latch.promise
      },
    },
  })
  const client = await connect()
  const [short, long] = [leaveGroup(1), leaveGroup(10_000)]
  client.send(Buffer.concat([short, short, long, short]))
  const startsAfter = async (answered: number) => {
    while (latches.length > 0) latches.shift()!.release({ errorCode: ErrorCode.NONE })
    await client.responses(answered)
    // A long request only starts after some turns of the event loop.
    await expect.poll(() => started.length).toBeGreaterThan(answered)
    return started
  }
  expect(await startsAfter(0)).toEqual([1, 1])
  expect(await startsAfter(2)).toEqual([1, 1, 10_000])
  expect(await startsAfter(3)).toEqual([1, 1, 10_000, 1])
})

test('another API waits until earlier pipelined requests are answered', async () => {
  const { apis, started, respond } = manualProduce()
  let heartbeats = 0
  const { connect } = await serve({
    ...apis,
    Heartbeat: {
      versions: [0, 4],
      handle: () => {
        heartbeats++
        return { errorCode: 0 }
      },
    },
  })
  const client = await connect()
  client.send(
    Buffer.concat([
      produce(1, -1, Buffer.from([1])),
      heartbeat(2),
      produce(3, -1, Buffer.from([3])),
    ]),
  )
  await answered(await connect(), 99)
  expect(started).toEqual([1])
  expect(heartbeats).toBe(1)
  respond(0)
  await client.responses(2)
  respond(1)
  await client.responses(3)
  expect(client.correlationIds).toEqual([1, 2, 3])
})

test('a long poll blocks only its own connection', async () => {
  const polls: Latch<HandlerResult<'Fetch'>>[] = []
  const { connect } = await serve({
    ...echoHeartbeat,
    Fetch: {
      versions: [4, 12],
      handle: () => {
        polls.push(new Latch())
        return polls.at(-1)!.promise
      },
    },
  })
  const poller = await connect()
  const other = await connect()
  poller.send(Buffer.concat([fetch(1), heartbeat(2), fetch(3)]))
  for (let id = 0; id < 20; id++) await answered(other, id)
  expect(polls.length).toBe(1)
  expect(poller.frames).toEqual([])
  polls[0]!.release({ responses: [] })
  await poller.responses(2)
  expect(poller.correlationIds).toEqual([1, 2])
  await poller.until(() => polls.length === 2)
  polls[1]!.release({ responses: [] })
  await poller.responses(3)
  expect(poller.correlationIds).toEqual([1, 2, 3])
})

test('other requests are served before a long one is handled and before its answer is written', async () => {
  const events: string[] = []
  const { connect } = await serve({
    Heartbeat: {
      versions: [0, 4],
      handle: (_context, { groupId }) => {
        events.push(groupId)
        return { errorCode: 0 }
      },
    },
    LeaveGroup: {
      versions: [0, 5],
      admit: () => {
        other.send(heartbeat(1, 'first'))
        return undefined
      },
      handle: () => {
        events.push('handled')
        other.send(heartbeat(2, 'second'))
        return {
          get errorCode() {
            events.push('written')
            return 0
          },
          members: [],
        }
      },
    },
  })
  const client = await connect()
  const other = await connect()
  client.send(leaveGroup(10_000, 1))
  await client.responses(1)
  expect(events).toEqual(['first', 'handled', 'second', 'written'])
})

test('a long request is answered while the clock stands still', async () => {
  const { connect } = await serve(
    { LeaveGroup: { versions: [0, 5], handle: () => ({ errorCode: 0, members: [] }) } },
    { clock: frozenClock() },
  )
  const client = await connect()
  client.send(leaveGroup(10_000, 1))
  await client.responses(1)
  expect(client.correlationIds).toEqual([1])
})

test('acks=0 gets no answer; a failure closes the connection after earlier answers', async () => {
  const { connect, server, log } = await serve({
    Produce: {
      versions: [3, 9],
      pipelined: 'always',
      handle: async (_context, request) => {
        if (request.acks === 1) return produced
        const records = request.topicData[0]!.partitionData[0]!.records!
        return records.toString() === 'good' ? NO_RESPONSE : CLOSE_CONNECTION
      },
    },
  })
  const client = await connect()
  client.send(
    Buffer.concat([
      produce(1, 1, Buffer.from('x')),
      produce(2, 0, Buffer.from('good')),
      produce(3, 1, Buffer.from('x')),
      produce(4, 0, Buffer.from('bad')),
      produce(5, 1, Buffer.from('x')),
    ]),
  )
  await client.closing()
  expect(client.correlationIds).toEqual([1, 3])
  expect(log).toMatchObject([
    { level: 'info', fields: { reason: 'failure that acks=0 cannot report' } },
  ])
  expect(server.connectionCount).toBe(0)
})

test('a request held by `admit` starts when its module is ready, and nothing overtakes it', async () => {
  const gate = new Latch<void>()
  let open = false
  const order: number[] = []
  const { connect } = await serve({
    Produce: {
      versions: [3, 9],
      pipelined: 'always',
      admit: () => (open ? undefined : gate.promise),
      handle: (_context, request) => {
        order.push(request.topicData[0]!.partitionData[0]!.records![0]!)
        return produced
      },
    },
    ...echoHeartbeat,
  })
  const client = await connect()
  client.send(Buffer.concat([heartbeat(1), produce(2, 1, Buffer.from([2])), heartbeat(3)]))
  await client.responses(1)
  await answered(await connect(), 50)
  expect(order).toEqual([])
  open = true
  gate.release()
  await client.responses(3)
  expect(client.correlationIds).toEqual([1, 2, 3])
})

describe('the records of a request', () => {
  async function keptRecords(borrowsUpToBytes: number | undefined): Promise<string[]> {
    const kept: Buffer[] = []
    const { connect } = await serve({
      Produce: {
        versions: [3, 9],
        pipelined: 'always',
        ...(borrowsUpToBytes === undefined ? {} : { borrowsUpToBytes }),
        handle: (_context, request) => {
          kept.push(request.topicData[0]!.partitionData[0]!.records!)
          return produced
        },
      },
    })
    const client = await connect()
    for (const [index, text] of ['first', 'other'].entries()) {
      client.send(produce(index, 1, Buffer.from(text)))
      await client.responses(index + 1)
    }
    return kept.map((records) => records.toString())
  }

  test('belong to the request by default', async () => {
    expect(await keptRecords(undefined)).toEqual(['first', 'other'])
  })

  test('are in the shared buffer if the row borrows', async () => {
    expect(await keptRecords(1000)).toEqual(['other', 'other'])
  })

  test('belong to the request above the size up to which the row borrows', async () => {
    expect(await keptRecords(10)).toEqual(['first', 'other'])
  })

  test('stay valid while an asynchronous handler waits', async () => {
    const latch = new Latch<void>()
    let metadata = ''
    const { connect } = await serve({
      ...echoHeartbeat,
      JoinGroup: {
        versions: [0, 9],
        handle: async (_context, request) => {
          await latch.promise
          metadata = request.protocols[0]!.metadata.toString()
          return {
            errorCode: 0,
            generationId: 1,
            leader: '',
            memberId: 'm',
            members: [],
            protocolName: '',
          }
        },
      },
    })
    const client = await connect()
    client.send(
      requestFrame('JoinGroup', 5, 1, {
        groupId: 'g',
        sessionTimeoutMs: 1,
        rebalanceTimeoutMs: 1,
        memberId: '',
        protocolType: 'consumer',
        protocols: [{ name: 'range', metadata: Buffer.from('subscription') }],
      }),
    )
    const probe = await connect()
    probe.send(heartbeat(1, 'x'.repeat(500)))
    await probe.responses(1)
    latch.release()
    await client.responses(1)
    expect(metadata).toBe('subscription')
  })
})

describe('ApiVersions', () => {
  const apis: ApiTable = {
    ApiVersions: { versions: [0, 4], handle: () => ({ errorCode: 0, apiKeys: [] }) },
  }

  test.each([5, 99, 32767, -1])(
    'in the unknown version %i is answered in version 0',
    async (version) => {
      const { connect } = await serve(apis)
      const client = await connect()
      // The body of an unknown version cannot be parsed; here it is garbage.
      const frame = Buffer.alloc(4 + 8 + 5, 0xff)
      frame.writeInt32BE(13)
      frame.writeInt16BE(ApiKey.ApiVersions, 4)
      frame.writeInt16BE(version, 6)
      frame.writeInt32BE(77, 8)
      client.send(frame)
      await client.responses(1)
      const response = client.frames[0]!
      expect(response.readInt32BE(0)).toBe(77)
      expect(responseIn('ApiVersions', 0, response)).toMatchObject({
        errorCode: ErrorCode.UNSUPPORTED_VERSION,
        apiKeys: [{ apiKey: 18, minVersion: 0, maxVersion: 4 }],
      })
      expect(response.length).toBe(4 + 2 + 4 + 6)
      client.send(
        requestFrame('ApiVersions', 3, 78, { clientSoftwareName: 'a', clientSoftwareVersion: '1' }),
      )
      await client.responses(2)
      const second = client.frames[1]!
      expect(second.readInt32BE(0)).toBe(78)
      // Header version 0, although the body is flexible.
      expect(responseIn('ApiVersions', 3, second).errorCode).toBe(0)
    },
  )
})

test('unusual client ids and any correlation id are accepted', async () => {
  const ids: (string | null)[] = []
  const { connect } = await serve({
    Heartbeat: {
      versions: [0, 4],
      handle: (context) => {
        ids.push(context.clientId)
        return { errorCode: 0 }
      },
    },
  })
  const client = await connect()
  const clientIds = [null, '', '\u0000\u001b[31m', 'x'.repeat(32767), 'same', 'same']
  for (const [index, clientId] of clientIds.entries()) {
    client.send(heartbeat(-index, 'g', clientId))
  }
  await client.responses(clientIds.length)
  expect(ids).toEqual(clientIds)
  expect(client.correlationIds).toEqual(clientIds.map((_, index) => 0 - index))
})

describe('a handler that fails', () => {
  const failures: [string, () => Promise<HeartbeatResponseDraft> | HeartbeatResponseDraft][] = [
    [
      'throws',
      () => {
        throw new Error('oh')
      },
    ],
    ['rejects', () => Promise.reject(new Error('oh'))],
    ['lets a KafkaError escape', () => Promise.reject(new KafkaError(ErrorCode.INVALID_REQUEST))],
    ['returns a value that the version cannot represent', () => ({ errorCode: 100_000 })],
  ]

  test.each(failures)('%s: its connection closes and the error is logged', async (_name, fail) => {
    const { connect, log, closeReasons } = await serve({
      Heartbeat: {
        versions: [0, 4],
        handle: (context) => (context.clientId === null ? fail() : { errorCode: 0 }),
      },
    })
    const client = await connect()
    const other = await connect()
    client.send(heartbeat(1, 'g', null))
    await client.closing()
    await answered(other, 5)
    expect(log.filter(({ level }) => level === 'error')).toMatchObject([
      { fields: { api: 'Heartbeat', apiVersion: 4 }, message: 'a request failed unexpectedly' },
    ])
    expect(closeReasons()).toEqual(['handler failed'])
  })

  test('returns records of a file that cannot be read any more: the log says why the connection closes', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-lost-'))
    const file = new NodeDisk().open(join(folder, 'lost.log'), 'create')
    file.close()
    const part = { open: () => file, position: 0, length: 1_000 }
    const { connect, log } = await serve({
      Fetch: {
        versions: [4, 4],
        handle: () => ({
          throttleTimeMs: 0,
          responses: [
            {
              topic: 't',
              partitions: [{ partitionIndex: 0, errorCode: 0, highWatermark: 1, records: [part] }],
            },
          ],
        }),
      },
    })
    const client = await connect()
    const request = { maxWaitMs: 0, minBytes: 0, topics: [] }
    client.send(requestFrame('Fetch', 4, 1, request))
    await client.closing()
    await vi.waitFor(() =>
      expect(log).toContainEqual(
        expect.objectContaining({
          level: 'warn',
          fields: expect.objectContaining({ problem: expect.stringContaining('lost.log') }),
          message: 'connection closed',
        }),
      ),
    )
    rmSync(folder, { recursive: true })
  })

  test('throws BrokenInvariant: the owner of the server is notified', async () => {
    const { connect, brokenInvariants } = await serve({
      Heartbeat: {
        versions: [0, 4],
        handle: async () => {
          throw new BrokenInvariant('impossible')
        },
      },
    })
    const client = await connect()
    client.send(heartbeat(1))
    await client.closing()
    expect(brokenInvariants.map((error) => error.message)).toEqual(['impossible'])
  })
})

test('a disconnect is noticed while a request waits and the next one has arrived', async () => {
  const gone = new Latch<void>()
  const { connect, server } = await serve({
    ...echoHeartbeat,
    Fetch: {
      versions: [4, 12],
      handle: ({ caller }) => {
        caller.onClose(() => gone.release())
        return gone.promise.then(() => CLOSE_CONNECTION)
      },
    },
  })
  const client = await connect()
  await client.sendThrough(Buffer.concat([fetch(1), heartbeat(2), heartbeat(3)]))
  await answered(await connect(), 1)
  client.destroy()
  await gone.promise
  await expect.poll(() => server.connectionCount).toBe(1)
})

test('handlers are notified when a connection closes', async () => {
  const events: string[] = []
  const waiting = new Latch<void>()
  const gone = new Latch<void>()
  const { connect } = await serve({
    ...echoHeartbeat,
    Fetch: {
      versions: [4, 12],
      handle: async ({ caller }) => {
        events.push(`closed ${caller.closed}`)
        const takeBack = caller.onClose(() => events.push('taken back'))
        caller.onClose(() => {
          events.push(`closed ${caller.closed}`)
          gone.release()
        })
        takeBack()
        waiting.release()
        await gone.promise
        caller.onClose(() => events.push('at once'))
        return { responses: [] }
      },
    },
  })
  const client = await connect()
  client.send(fetch(1))
  await waiting.promise
  client.destroy()
  await gone.promise
  await answered(await connect(), 1)
  expect(events).toEqual(['closed false', 'closed true', 'at once'])
})

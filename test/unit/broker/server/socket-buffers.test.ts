import { readFileSync } from 'node:fs'
import net from 'node:net'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { ApiTable } from '../../../../src/broker/api/api-row.ts'
import { GIB, KIB, MIB } from '../../../../src/config/keys/row.ts'
import { systemCalls } from '../../../../src/env/node/system-calls.ts'
import type { RawClient } from '../../../raw-client.ts'
import { fetch, produce } from './frames.ts'
import { frozenClock, serve } from './harness.ts'

const SMALL = { 'ottla.memory.bytes': `${160 * MIB}` }
const AMPLE = { 'ottla.memory.bytes': `${2 * GIB}` }
const partitions = [
  { partitionIndex: 0, errorCode: 0, highWatermark: 0, records: [Buffer.alloc(8 * MIB)] },
]
const apis: ApiTable = {
  Produce: { versions: [3, 9], handle: () => ({ responses: [] }) },
  Fetch: { versions: [4, 12], handle: () => ({ responses: [{ topic: 't', partitions }] }) },
}

/** Returns the bytes that wait in the kernel to be sent, for each connection of the server at this port. */
function unsentBytes(port: number): number[] {
  const rows = readFileSync('/proc/net/tcp', 'latin1').trim().split('\n').slice(1)
  return rows.flatMap((row) => {
    const [, local = '', , state, queues = ''] = row.trim().split(/\s+/)
    if (state !== '01' || Number.parseInt(local.split(':')[1]!, 16) !== port) return []
    return Number.parseInt(queues, 16)
  })
}

/**
 * Starts a server on a system that tunes each receive buffer to 3 MiB, and lets up to 4 MiB be set.
 * `sizes` has the last size of each socket that was given one.
 */
async function withProducers(keys: Record<string, string>, tunedBytes = 3 * MIB) {
  const clock = frozenClock()
  const running = await serve(apis, { keys, clock })
  const tuned = { bytes: tunedBytes, maxSetBytes: 4 * MIB }
  vi.spyOn(systemCalls()!, 'receiveBuffer').mockReturnValue(tuned)
  const set = vi.spyOn(systemCalls()!, 'setReceiveBuffer')
  onTestFinished(() => void vi.restoreAllMocks())
  const send = async (client: RawClient, bytes = 100 * KIB) => {
    client.send(produce(1, 1, Buffer.alloc(bytes)))
    await client.responses(client.frames.length + 1)
    return client
  }
  return { ...running, clock, send, sizes: () => [...new Map(set.mock.calls).values()] }
}

describe.runIf(systemCalls())('the buffers of sockets', () => {
  test.each([
    ['in a small node', SMALL, 256 * KIB],
    ['with the key', { ...AMPLE, 'socket.send.buffer.bytes': '50000' }, 100_000],
  ])('the kernel holds little for a stalled reader %s', async (_, keys, limitBytes) => {
    const { port } = await serve(apis, { keys })
    const reader = net.connect(port, '127.0.0.1').pause()
    onTestFinished(() => void reader.destroy())
    reader.on('error', () => undefined).write(fetch(1))
    await expect.poll(() => unsentBytes(port)[0]).toBeGreaterThan(limitBytes / 2)
    // The kernel fills its last packet, and has some in flight.
    expect(unsentBytes(port)[0]).toBeLessThan(limitBytes + 256 * KIB)
  })

  test.each([
    [SMALL, '102400', []],
    [SMALL, '-1', []],
    [AMPLE, '102400', []],
    [AMPLE, '1048576', [2 * MIB]],
    [AMPLE, '0', [128 * KIB]],
    [AMPLE, '8388608', []],
  ])('with %j and the key at %s, one producer gets %j', async (bound, value, expected) => {
    const keys = { ...bound, 'socket.receive.buffer.bytes': value }
    const { send, connect, sizes } = await withProducers(keys)
    await send(await connect())
    expect(sizes()).toEqual(expected)
  })

  test('of many producers, only the first are left to the kernel', async () => {
    const { send, sizes, connect } = await withProducers(SMALL, 128 * KIB)
    for (let count = 0; count < 20; count++) await send(await connect())
    expect(sizes().length).toBe(4)
  })

  test('producers share the budget, and quiet connections take none of it', async () => {
    const { send, sizes, clock, connect, server } = await withProducers(SMALL)
    const quiet = await connect()
    for (let second = 0; second < 4; second++) {
      await send(quiet, 30 * KIB)
      await clock.advance(1_000)
    }
    const producers = []
    while (producers.length < 4) producers.push(await send(await connect()))
    expect(sizes()).toEqual([2 * MIB, 128 * KIB])
    await clock.advance(1_000)
    expect(sizes()).toEqual([2 * MIB, 128 * KIB, 2 * MIB])

    for (const producer of producers.slice(0, 3)) producer.destroy()
    await expect.poll(() => server.connectionCount).toBe(2)
    await send(producers[3]!)
    expect(sizes()[1]).toBe(8 * MIB)
  })
})

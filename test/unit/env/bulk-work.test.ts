import { randomBytes } from 'node:crypto'
import fs from 'node:fs'
import net from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import tls from 'node:tls'
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import type { Socket } from '../../../src/env/env.ts'
import { scheduler } from '../../../src/env/node/clock.ts'
import { NodeDisk } from '../../../src/env/node/disk/disk.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { systemCalls } from '../../../src/env/node/system-calls.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { selfSigned } from '../../../src/security/self-signed.ts'
import { countInTurns } from '../count-in-turns.ts'

// Real sockets and files beside live traffic.

const MIB = 1024 * 1024
const content = randomBytes(16 * MIB)
let folder: string

beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), 'ottla-bulk-'))
  vi.spyOn(scheduler, 'hasLiveTraffic', 'get').mockReturnValue(true)
})
afterEach(() => {
  vi.restoreAllMocks()
  fs.rmSync(folder, { recursive: true })
})

/** Resolves once the server has received the first byte of `content`. */
async function connected(hasTls: boolean) {
  const { privateKey, certificate } = selfSigned(['127.0.0.1'], Date.now())
  const identity = { privateKey, certificateChain: certificate }
  const settings = { identity, protocols: ['TLSv1.3'], cipherSuites: [], clientAuth: 'none' }
  const got = { bytes: Buffer.alloc(content.length + 1), length: 0 }
  let server!: Socket
  const accept = (socket: Socket) => {
    server = socket
    const received = (length: number) => (got.length += length)
    socket.start({
      readTarget: () => got.bytes.subarray(got.length),
      received,
      drained() {},
      closed() {},
    })
  }
  const listener = await new NodeNetwork({ logger: quietLogger }).listen(
    '127.0.0.1',
    0,
    accept,
    hasTls ? settings : undefined,
  )
  const client = (hasTls ? tls : net).connect({
    host: '127.0.0.1',
    port: listener.port,
    ca: certificate,
  })
  onTestFinished(() => {
    client.destroy()
    return listener.close()
  })
  client.write(content.subarray(0, 1))
  await vi.waitUntil(() => got.length === 1, { timeout: 30_000 })
  return { server, client, got }
}

it('TLS encrypts a large response in many turns', { tags: 'system' }, async () => {
  const { server, client } = await connected(true)
  const reading = buffer(client)
  server.write([content])
  server.end()
  const turns = await countInTurns(reading, () => content.length - server.queuedBytes)
  expect(Math.max(...turns)).toBeLessThan(MIB)
  expect((await reading).equals(content)).toBe(true)
})

it.runIf(systemCalls())(
  'only a large part of a file waits for its turn',
  { tags: 'system' },
  async () => {
    const { server, client } = await connected(false)
    const file = new NodeDisk().open(join(folder, 'file'), 'create')
    onTestFinished(() => file.close())
    file.writeSync(content, 0)
    const part = { open: () => file, reload: async () => {} }
    void scheduler.turn(100 * MIB)
    server.write([{ ...part, position: 0, length: 100 }])
    server.write([{ ...part, position: 100, length: content.length - 100 }])
    expect(server.queuedBytes).toBe(content.length - 100)
    server.end()
    expect((await buffer(client)).equals(content)).toBe(true)
  },
)

it('a large request is read a step at a time', { tags: 'system' }, async () => {
  const { client, got } = await connected(false)
  client.end(content.subarray(1))
  const turns = await countInTurns(buffer(client), () => got.length)
  expect(Math.max(...turns)).toBeLessThanOrEqual(MIB + 1)
  expect(got.bytes.subarray(0, got.length).equals(content)).toBe(true)
})

it('a small sync passes large ones', async () => {
  const files = [2 * MIB, 2 * MIB, 2 * MIB, 100].map((sizeBytes, at) => {
    const file = new NodeDisk().open(join(folder, `${at}`), 'create')
    onTestFinished(() => file.close())
    file.writeSync(content.subarray(0, sizeBytes), 0)
    return file
  })
  const started = vi.spyOn(fs, 'fdatasync').mock
  await Promise.all(files.map((file) => file.sync()))
  const order = started.calls.map(([fd]) => files.findIndex(({ descriptor }) => descriptor === fd))
  expect(order).toEqual([3, 0, 1, 2])
})

it('large files are removed one at a time', async () => {
  const paths = ['a', 'b', 'c'].map((name) => join(folder, name))
  for (const path of paths) fs.writeFileSync(path, content)
  const { unlink } = fs.promises
  const events: string[] = []
  vi.spyOn(fs.promises, 'unlink').mockImplementation((path) => {
    events.push('(')
    return unlink(path).finally(() => events.push(')'))
  })
  await Promise.all(paths.map((path) => new NodeDisk().remove(path)))
  expect([events.join(''), fs.readdirSync(folder)]).toEqual(['()()()', []])
})

import { execFile } from 'node:child_process'
import fs from 'node:fs'
import net from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, afterEach, expect, test, vi } from 'vitest'
import type { ReadableFile } from '../../../protocol/chunk.ts'
import type { DiskFile, Socket, SocketReceiver } from '../../../src/env/env.ts'
import { NodeDisk } from '../../../src/env/node/disk/disk.ts'
import { NodeDiskFile } from '../../../src/env/node/disk/disk-file.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { systemCalls } from '../../../src/env/node/system-calls.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'

const MIB = 1024 * 1024
const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'ottla-send-'))
const content = Buffer.from(Uint32Array.from({ length: 6 * MIB }, (_, index) => index).buffer)
const contentPath = path.join(scratch, 'content')
fs.writeFileSync(contentPath, content)

const cleanUp: (() => unknown)[] = []
afterEach(async () => {
  for (const step of cleanUp.splice(0).reverse()) await step()
})
afterAll(() => fs.rmSync(scratch, { recursive: true }))

class Receiver implements SocketReceiver {
  drains = 0
  isClosed = false
  error: Error | undefined
  readTarget = () => Buffer.alloc(1024)
  received = () => undefined
  drained: () => void = () => this.drains++
  closed = (error: Error | undefined) => {
    this.isClosed = true
    this.error = error
  }
}

/** A connection whose client does not read yet. */
async function connected(reading: 'user buffer' | 'data' = 'user buffer') {
  const network = new NodeNetwork({ logger: quietLogger, reading })
  const client = new net.Socket({ allowHalfOpen: true })
  const server = await new Promise<Socket>((resolve, reject) => {
    const listening = network.listen('127.0.0.1', 0, resolve)
    listening.then((listener) => {
      cleanUp.push(() => listener.close())
      client.connect(listener.port, '127.0.0.1')
    }, reject)
  })
  const receiver = new Receiver()
  server.start(receiver)
  client.pause()
  client.on('error', () => undefined)
  cleanUp.push(() => client.destroy())
  return { server, client, receiver }
}

function read(client: net.Socket): Promise<Buffer> {
  const chunks: Buffer[] = []
  client.on('data', (chunk) => chunks.push(chunk))
  client.on('end', () => client.end())
  client.resume()
  return new Promise((resolve) => client.on('close', () => resolve(Buffer.concat(chunks))))
}

function openContent(): NodeDiskFile {
  const file = new NodeDisk().open(contentPath, 'read')
  if (!(file instanceof NodeDiskFile)) throw new Error('not a file of node:fs')
  return file
}

const part = (file: DiskFile, position: number, length: number) => ({
  open: () => file,
  position,
  length,
  reload: async (opened: ReadableFile, from: number, count: number) => {
    await opened.read(Buffer.alloc(count), from)
  },
})

const isOpen = ({ descriptor }: NodeDiskFile) => {
  try {
    return fs.readlinkSync(`/proc/self/fd/${descriptor}`) === contentPath
  } catch {
    return false
  }
}

test.runIf(process.platform === 'linux')('this system can send files', async () => {
  const { server } = await connected()
  expect(server.sendsFiles).toBe(true)
  expect(systemCalls()).toBeDefined()
  const file = openContent()
  file.readSync(Buffer.alloc(content.length), 0)
  expect(file.canSend(5, content.length - 5)).toBe(true)
  file.close()
})

test.each(['user buffer', 'data'] as const)(
  'buffers and parts of files arrive in order, also at a client that reads slowly (%s)',
  async (reading) => {
    const { server, client, receiver } = await connected(reading)
    const file = openContent()
    const taken = vi.fn()
    server.write([Buffer.from('a'), part(file, 3, 9 * MIB), Buffer.from('bc')])
    server.write([Buffer.from('d')])
    server.write([Buffer.from('e'), part(file, 100, 5), part(file, 7 * MIB, 16 * MIB)], taken)
    file.close()
    expect(server.queuedBytes).toBeGreaterThan(0)
    expect(taken).not.toHaveBeenCalled()
    const arrived = read(client)
    await vi.waitFor(() => expect(receiver.drains).toBeGreaterThan(0), 10_000)
    expect(server.queuedBytes).toBe(0)
    expect(taken).toHaveBeenCalledOnce()
    server.end()
    const expected = Buffer.concat([
      Buffer.from('a'),
      content.subarray(3, 3 + 9 * MIB),
      Buffer.from('bcde'),
      content.subarray(100, 105),
      content.subarray(7 * MIB, 23 * MIB),
    ])
    expect((await arrived).equals(expected)).toBe(true)
    await vi.waitFor(() => expect(isOpen(file)).toBe(false))
  },
)

test('what was written before the end is sent', async () => {
  const { server, client } = await connected()
  const file = openContent()
  server.write([Buffer.from('a'), part(file, 0, 20 * MIB)])
  server.end()
  server.write([Buffer.from('too late')])
  file.close()
  expect(
    (await read(client)).equals(Buffer.concat([Buffer.from('a'), content.subarray(0, 20 * MIB)])),
  ).toBe(true)
})

test('a client that has ended its side gets everything', async () => {
  const { server, client, receiver } = await connected()
  const file = openContent()
  server.write([part(file, 0, 20 * MIB)])
  file.close()
  const ended = vi.spyOn(server, 'end')
  client.end()
  await vi.waitFor(() => expect(ended).toHaveBeenCalled(), 10_000)
  expect((await read(client)).equals(content.subarray(0, 20 * MIB))).toBe(true)
  await vi.waitFor(() => expect(receiver.isClosed).toBe(true), 10_000)
})

test.runIf(process.platform === 'linux')(
  'sending continues while a test uses fake timers',
  async () => {
    const { server, receiver } = await connected()
    // A client as fast as this takes more than may be sent in one turn.
    const sending = vi.spyOn(systemCalls()!, 'sendFile').mockImplementation((...call) => call[3])
    cleanUp.push(() => sending.mockRestore())
    vi.useFakeTimers()
    cleanUp.push(() => vi.useRealTimers())
    const drained = new Promise<void>((resolve) => {
      receiver.drained = () => resolve()
    })
    const file = openContent()
    server.write([part(file, 0, content.length)])
    file.close()
    await drained
    expect(server.queuedBytes).toBe(0)
  },
)

test.runIf(process.platform === 'linux')(
  'what the page cache has dropped is read before it is sent, without blocking',
  async () => {
    const { server, client } = await connected()
    const isCached = vi.spyOn(systemCalls()!, 'isCached').mockReturnValue(false)
    cleanUp.push(() => isCached.mockRestore())
    const file = openContent()
    const reads = vi.spyOn(file, 'read')
    server.write([part(file, 5, 9 * MIB), Buffer.from('a'), part(file, 0, MIB)])
    server.end()
    file.close()
    const expected = [content.subarray(5, 5 + 9 * MIB), Buffer.from('a'), content.subarray(0, MIB)]
    expect((await read(client)).equals(Buffer.concat(expected))).toBe(true)
    expect(reads.mock.calls.length).toBeGreaterThanOrEqual(10)
  },
)

test.runIf(process.platform === 'linux')(
  'the connection ends if the device returns other bytes than the page cache had',
  async () => {
    const { server, client } = await connected()
    const isCached = vi.spyOn(systemCalls()!, 'isCached').mockReturnValue(false)
    cleanUp.push(() => isCached.mockRestore())
    const reload = () => Promise.reject(new Error('damaged'))
    server.write([{ ...part(openContent(), 0, MIB), reload }, Buffer.from('a')])
    expect(await read(client)).toHaveLength(0)
  },
)

test.runIf(process.platform === 'linux')(
  'files are not sent where a sandbox forbids the system call',
  async () => {
    const script = path.join(import.meta.dirname, 'sandboxed-process.ts')
    const run = promisify(execFile)(process.execPath, [script])
    expect((await run).stdout).toBe('can send: false')
  },
)

test.runIf(process.platform === 'linux')('a file is closed when the client leaves', async () => {
  const { server, client, receiver } = await connected()
  const file = openContent()
  server.write([part(file, 0, content.length)])
  file.close()
  expect(isOpen(file)).toBe(true)
  client.destroy()
  await vi.waitFor(() => expect(receiver.isClosed).toBe(true), 10_000)
  await vi.waitFor(() => expect(isOpen(file)).toBe(false))
})

test.each(['shorter', 'shorter, and then longer with other content', 'other after a reopening'])(
  'the connection ends if the file has become %s',
  async (change) => {
    const { server, client, receiver } = await connected()
    const shrinking = path.join(scratch, 'shrinking')
    fs.copyFileSync(contentPath, shrinking)
    let file = new NodeDisk().open(shrinking, 'existing')
    server.write([part(file, 0, content.length), Buffer.from('next answer')])
    if (change === 'other after a reopening') {
      file.close()
      file = new NodeDisk().open(shrinking, 'existing')
    }
    file.truncate(16 * MIB)
    if (change !== 'shorter') file.writeSync(Buffer.alloc(8 * MIB), 16 * MIB)
    const arrived = await read(client)
    expect(arrived.length).toBeLessThanOrEqual(16 * MIB)
    expect(arrived.equals(content.subarray(0, arrived.length))).toBe(true)
    expect(receiver.error).toMatchObject({ name: 'DiskError', code: 'ESTALE', path: shrinking })
    file.close()
  },
)

test('the connection ends if the file was closed before', async () => {
  const { server, client } = await connected()
  const file = openContent()
  file.close()
  server.write([Buffer.from('a'), part(file, 0, MIB)])
  expect(await read(client)).toEqual(Buffer.alloc(0))
})

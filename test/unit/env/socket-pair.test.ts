import { describe, expect, it } from 'vitest'
import type { Socket } from '../../../src/env/env.ts'
import { socketPair } from '../../../src/env/memory/socket-pair.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { endOfTurn } from '../../../src/env/pause.ts'

const clock = new NodeClock()

function reading(socket: Socket, bufferBytes = 4) {
  const buffer = Buffer.alloc(bufferBytes)
  const seen = { text: '', drained: 0, closed: 0 }
  socket.start({
    readTarget: () => buffer,
    received: (length) => {
      seen.text += buffer.toString('latin1', 0, length)
    },
    drained: () => seen.drained++,
    closed: () => seen.closed++,
  })
  return seen
}

const chunks = (...texts: string[]) => texts.map((text) => Buffer.from(text))

describe('a pair of sockets in memory', () => {
  it('delivers in order, never from within a write, and says when it has the chunks', async () => {
    const [server, client] = socketPair(clock)
    const [atServer, atClient] = [reading(server), reading(client)]
    const taken: string[] = []
    client.write(chunks('ab', '', 'cdefghi'), () => taken.push('first'))
    client.write(chunks('j'), () => taken.push('second'))
    server.write(chunks('back'))
    expect([atServer.text, taken, client.queuedBytes]).toEqual(['', [], 10])
    await expect.poll(() => [atServer.text, atClient.text]).toEqual(['abcdefghij', 'back'])
    expect([taken, client.queuedBytes, atClient.drained]).toEqual([['first', 'second'], 0, 1])
  })

  it('keeps bytes queued while the other end pauses, and ends after the last', async () => {
    const [server, client] = socketPair(clock)
    const [atServer, atClient] = [reading(server), reading(client)]
    server.pause()
    client.write(chunks('abc'))
    client.end()
    await endOfTurn(clock)
    await endOfTurn(clock)
    expect([atServer.text, atServer.closed, client.queuedBytes]).toEqual(['', 0, 3])
    server.resume()
    await expect
      .poll(() => [atServer.text, atServer.closed, atClient.closed])
      .toEqual(['abc', 1, 1])
  })

  it('reports its destruction once at each end, also to one that starts later', async () => {
    const [server, client] = socketPair(clock)
    const atServer = reading(server)
    server.write(chunks('lost'), () => expect.unreachable())
    server.destroy()
    server.destroy()
    const atClient = reading(client)
    await expect.poll(() => [atServer.closed, atClient.closed, atClient.text]).toEqual([1, 1, ''])
  })

  it('lets the event loop turn during a large write', async () => {
    const [server, client] = socketPair(clock)
    const atServer = reading(server, 65_536)
    const length = 16 * 1024 * 1024
    client.write([Buffer.alloc(length)])
    await endOfTurn(clock)
    expect(client.queuedBytes).toBeGreaterThan(0)
    await expect.poll(() => atServer.text.length).toBe(length)
  })
})

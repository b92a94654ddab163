import { once } from 'node:events'
import { connect } from 'node:net'
import { pino } from 'pino'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { NetworkError, type Socket } from '../../../src/env/env.ts'
import { connectPrivately, openPrivatePort } from '../../../src/env/node/process/private-port.ts'
import { fieldsOf, sendingLogger } from '../../../src/launch/service-process/log-lines.ts'

describe('the socket for the process of the services', () => {
  async function open() {
    const received: string[] = []
    const accepted: Socket[] = []
    const target = Buffer.alloc(100)
    const port = await openPrivatePort((socket) => {
      accepted.push(socket)
      socket.start({
        readTarget: () => target,
        received: (length) => void received.push(target.toString('utf8', 0, length)),
        drained: () => {},
        closed: () => {},
      })
    })
    onTestFinished(() => {
      port.close()
      for (const socket of accepted) socket.destroy()
    })
    return { ...port, accepted, text: () => received.join('') }
  }

  it.runIf(process.platform !== 'win32')('opens twice on macOS with a long TMPDIR', async () => {
    const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('darwin')
    vi.stubEnv('TMPDIR', `/tmp/${'x'.repeat(110)}`)
    const opening = [open(), open()]
    vi.unstubAllEnvs()
    platform.mockRestore()
    for (const { address, text } of await Promise.all(opening)) {
      connect(address.path).end(Buffer.concat([address.secret, Buffer.from('hello')]))
      await expect.poll(text).toBe('hello')
    }
  })

  it('passes on all that follows the secret, however the bytes arrive', async () => {
    const { address, text } = await open()
    const socket = connect(address.path)
    await new Promise((resolve) => socket.write(address.secret.subarray(0, 5), resolve))
    socket.write(Buffer.concat([address.secret.subarray(5), Buffer.from('first ')]))
    await expect.poll(text).toBe('first ')
    socket.end('second')
    await expect.poll(text).toBe('first second')
  })

  it.each([0, 31, 32, 100])('closes a connection with %i other bytes', async (length) => {
    const { address, accepted } = await open()
    const socket = connect(address.path).on('error', () => {})
    socket.end(Buffer.alloc(length, 1))
    await once(socket.resume(), 'close')
    expect(accepted).toEqual([])
  })

  it('refuses connections once it is closed', async () => {
    const { address, close } = await open()
    close()
    await expect(connectPrivately(address)).rejects.toThrow(NetworkError)
  })
})

describe('the log of the services', () => {
  function loggers() {
    const lines: object[] = []
    const broker = pino(
      { base: null, timestamp: false },
      { write: (line) => lines.push(JSON.parse(line)) },
    )
    const services = sendingLogger(
      (level, fields, message) => broker[level](fieldsOf(fields), message),
      () => broker.level,
    )
    return { lines, broker, services }
  }

  it('has the lines that the broker would write itself', () => {
    const { lines, broker, services } = loggers()
    const err = new NetworkError('ECONNRESET', 'gone', { cause: new Error('why') })
    for (const logger of [broker, services]) {
      logger.debug({}, 'unwanted')
      logger.child({ subscription: 's' }).warn({ err, offset: 7 }, 'failed')
    }
    expect(lines).toHaveLength(2)
    expect(lines[1]).toEqual(lines[0])
  })

  it('keeps the message of a line whose fields are no JSON', () => {
    const { lines, services } = loggers()
    const ring = { ring: {} }
    ring.ring = ring
    services.error(ring, 'failed')
    expect(lines).toMatchObject([
      { msg: 'failed', unprintable: expect.stringContaining('circular') },
    ])
  })
})

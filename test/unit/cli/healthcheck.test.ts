import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished } from 'vitest'
import { selfSigned } from '../../../src/security/self-signed.ts'
import { folderWith } from '../embed/init/files.ts'
import { OttlaProcess } from './process.ts'

const script = fileURLToPath(new URL('../../../deploy/docker/bin/healthcheck', import.meta.url))
const { privateKey, certificate } = selfSigned(['127.0.0.1'], Date.now())

it.each(['PLAINTEXT', 'SSL'])(
  'the health check of the image fails while a broker hangs, and is not logged: %s',
  async (protocol) => {
    const broker = new OttlaProcess(['serve', '--memory'], tmpdir(), {
      KAFKA_LISTENERS: `${protocol}://127.0.0.1:0`,
      KAFKA_SSL_KEYSTORE_TYPE: 'PEM',
      KAFKA_SSL_KEYSTORE_KEY: privateKey,
      KAFKA_SSL_KEYSTORE_CERTIFICATE_CHAIN: certificate,
    })
    onTestFinished(() => {
      broker.process.kill('SIGKILL')
    })
    const { addresses } = await broker.ready()
    const isHealthy = async () => {
      const [code] = await once(spawn(script, addresses, { stdio: 'ignore' }), 'exit')
      return code === 0
    }
    expect(await isHealthy()).toBe(true)
    broker.process.kill('SIGSTOP')
    expect(await isHealthy()).toBe(false)
    broker.process.kill('SIGCONT')
    expect(await isHealthy()).toBe(true)
    broker.process.kill('SIGTERM')
    expect((await broker.end()).stdout).not.toContain('connection closed')
    expect(await isHealthy()).toBe(false)
  },
)

it('the health check fails if a load begins while it waits for the broker', async () => {
  const loading = folderWith({})('loading')
  // A broker opens its port first, and reacts on it only after its load has begun.
  const server = createServer(() => writeFileSync(loading, '')).listen(0, '127.0.0.1')
  server.on('connection', (socket) => socket.resume())
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const exitWith = async (file: string) => {
    const env = { ...process.env, OTTLA_LOADING_FILE: file }
    return (await once(spawn(script, [address], { stdio: 'ignore', env }), 'exit'))[0]
  }
  expect([await exitWith(loading), await exitWith('')]).toEqual([1, 0])
})

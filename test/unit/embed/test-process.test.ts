// What the process of a test may do to the broker that it contains.
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { connected } from '../../connected.ts'
import { built } from '../cli/process.ts'
import { billing, clientOf, PATIENT, started } from './billing.ts'

const DAY_MS = 86_400_000

/** Runs code with `startBroker` in a process, and returns a reader of its standard error. */
function errorOutputOf(code: string): () => string {
  const cwd = mkdtempSync(join(tmpdir(), 'ottla-starved-'))
  const library = `const { startBroker } = require(${JSON.stringify(join(built, '../index.js'))})`
  const env = { ...process.env, UV_THREADPOOL_SIZE: '1' }
  const child = spawn(process.execPath, ['-e', `${library}\n${code}`], { cwd, env })
  onTestFinished(() => {
    child.kill('SIGKILL')
    rmSync(cwd, { recursive: true, maxRetries: 5 })
  })
  const chunks: Buffer[] = []
  child.stderr.on('data', (chunk) => chunks.push(chunk))
  return () => chunks.join('')
}

it('a breakpoint counts neither for a wait, nor for a session', async () => {
  const broker = await started({ properties: { 'group.min.session.timeout.ms': 1 } })
  await billing(broker, { sessionTimeout: 3_000, heartbeatInterval: 100, maxWaitTimeInMs: 100 })
  const before = await broker.waitForGroup('billing', 'Stable', PATIENT)
  const waiting = broker.waitForRecords('invoices', { timeoutMs: 3_000 })
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3_200)
  // The timers that are due run meanwhile.
  await connected(clientOf(broker).admin())
  await broker.produce('invoices', ['tea'])
  expect(await waiting).toHaveLength(1)
  expect(await broker.waitForGroup('billing', 'Stable', PATIENT)).toEqual(before)
})

it.each([-2_500, 30])(
  'TLS and real timestamps work with the date moved by %d days',
  async (days) => {
    const realMs = Date.now()
    vi.setSystemTime(realMs + days * DAY_MS)
    onTestFinished(() => void vi.useRealTimers())
    const broker = await started({ tls: true })
    const producer = await connected(clientOf(broker, { ssl: { ca: broker.ca } }).producer())
    const send = (timeMs: number) =>
      producer.send({ topic: 'orders', messages: [{ value: 'tea', timestamp: String(timeMs) }] })
    await send(Date.now())
    await send(realMs)
    await expect(send(realMs + 60 * DAY_MS)).rejects.toThrow('timestamp')
  },
)

it('the id of the cluster is readable after close', async () => {
  const broker = await started()
  const { clusterId } = broker
  await broker.close()
  expect(broker.clusterId).toBe(clusterId)
})

it('a call that blocks the thread gets a warning while it lasts', async () => {
  const output = errorOutputOf(`startBroker().then(() => {
    const work = 'setInterval(() => { for (const ms = Date.now(); Date.now() < ms + 5; ); }, 50)'
    const client = new (require('node:worker_threads').Worker)(work, { eval: true })
    client.on('online', () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0))
  })`)
  await expect.poll(output).toMatch(/blocked the thread of startBroker.*connectBroker/)
})

it('a call that blocks right after the start, with its variables, gets a warning', async () => {
  const output = errorOutputOf(`startBroker().then(({ env }) => {
    const options = { env, stdio: ['inherit', 'ignore', 'ignore'] }
    require('node:child_process').spawnSync(process.execPath, ['-e', 'process.stdin.resume()'], options)
  })`)
  await expect.poll(output).toContain('spawnSync')
})

it.runIf(process.platform !== 'win32')('a full thread pool gets a warning', async () => {
  const output = errorOutputOf(`startBroker({ storage: { dir: 'data' } }).then(() => {
    require('node:child_process').execFileSync('mkfifo', ['pipe'])
    require('node:fs').readFile('pipe', () => {})
  })`)
  await expect.poll(output).toContain('UV_THREADPOOL_SIZE')
})

it('long work of the test gets no warning', async () => {
  const output = errorOutputOf(`startBroker({ storage: { dir: 'data' } }).then((broker) => {
    new (require('node:worker_threads').Worker)('', { eval: true }).on('online', () => {
      for (const endMs = Date.now() + 6000; Date.now() < endMs; );
      broker.close().then(() => console.error('closed'))
    })
  })`)
  await expect.poll(output).toContain('closed')
  expect(output()).toBe('closed\n')
})

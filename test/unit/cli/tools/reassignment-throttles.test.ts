import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { HOST } from '../../../host.ts'
import { freePort, startNode } from '../../../start-node.ts'
import { tool } from './tool-run.ts'

const RATES = ['follower.replication.throttled.rate', 'leader.replication.throttled.rate']

/**
 * Starts broker 1, which is the controller, and broker 2. `moveTo` returns the command for new
 * replicas of t-0.
 */
async function twoBrokers() {
  const controller = await freePort()
  const node = (id: string, more: object) =>
    startNode({
      'node.id': id,
      'controller.quorum.bootstrap.servers': `${HOST}:${controller}`,
      'broker.heartbeat.interval.ms': '100',
      // One batch per request.
      'replica.fetch.max.bytes': '1',
      ...more,
    })
  const open = 'PLAINTEXT://127.0.0.1:0'
  const { listeners } = await node('1', {
    'process.roles': 'broker,controller',
    listeners: `CONTROLLER://${HOST}:${controller},${open}`,
  })
  const second = await node('2', { 'process.roles': 'broker', listeners: open })
  const { port } = listeners.find(({ name }) => name === 'PLAINTEXT') ?? {}
  const call = (line: string) =>
    tool([...line.split(' '), '--bootstrap-server', `127.0.0.1:${port}`])
  const run = async (line: string) => {
    const { code, stdout, stderr } = await call(line)
    expect([code, stderr], line).toEqual([0, ''])
    return stdout
  }
  const configured = async (entity: string) =>
    [...(await run(`kafka-configs --describe ${entity}`)).matchAll(/^ {2}(\S+=\S*) /gm)]
      .map(([, entry]) => entry)
      .sort()

  const folder = mkdtempSync(join(tmpdir(), 'ottla-throttles-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'moves.json')
  const moveTo = (replicas: readonly number[]) => {
    const partitions = [{ topic: 't', partition: 0, replicas }]
    writeFileSync(file, JSON.stringify({ version: 1, partitions }))
    return `kafka-reassign-partitions --reassignment-json-file ${file}`
  }
  return { second, call, run, configured, moveTo }
}

it('kafka-reassign-partitions --throttle limits a reassignment until it is complete', async () => {
  const { run, configured, moveTo } = await twoBrokers()
  const reassign = (words: string) => run(`${moveTo([2])} ${words}`)

  await run('kafka-topics --create --topic t --replica-assignment 1,1')
  await run('kafka-producer-perf-test --topic t --num-records 200 --record-size 10000')
  expect(await reassign('--execute --throttle 1000')).toContain(
    'and it clears the throttle.\nThe inter-broker throttle limit was set to 1000 B/s\n',
  )
  const replicas = [
    'follower.replication.throttled.replicas=0:2',
    'leader.replication.throttled.replicas=0:1',
  ]
  expect(await configured('--topic t')).toEqual(replicas)
  expect(await reassign('--verify')).toBe(
    'Status of partition reassignment:\nReassignment of partition t-0 is still in progress.\n\n',
  )
  await reassign('--execute --additional --throttle 100000000')
  expect(await configured('--topic t')).toEqual(replicas)
  for (const id of [1, 2]) {
    expect(await configured(`--broker ${id}`)).toEqual(RATES.map((rate) => `${rate}=100000000`))
  }

  await expect
    .poll(() => reassign('--verify --preserve-throttles'), { timeout: 30_000 })
    .toContain('is completed.')
  expect(await configured('--broker 2')).toHaveLength(2)
  expect(await reassign('--verify')).toContain(
    'Clearing broker-level throttles on brokers 1,2\nClearing topic-level throttles on topic t\n',
  )
  for (const entity of ['--topic t', '--broker 1', '--broker 2']) {
    expect(await configured(entity)).toEqual([])
  }
}, 60_000)

it('throttles are set and cleared without a broker that is down', async () => {
  const { second, call, run, configured, moveTo } = await twoBrokers()
  await run('kafka-topics --create --topic t --replica-assignment 1:2')
  await second.stop()
  await expect.poll(() => run('kafka-cluster list-endpoints')).not.toMatch(/^2 /m)
  const warned = { code: 0, stderr: expect.stringMatching(/^Warning: broker 2 is not available/) }

  expect(await call(`${moveTo([1])} --execute --throttle 1000`)).toMatchObject(warned)
  await expect.poll(() => run('kafka-topics --describe --topic t')).toMatch(/Replicas: 1\s/)
  expect(await configured('--broker 1')).toEqual(RATES.map((rate) => `${rate}=1000`))
  for (const action of ['--verify', '--cancel']) {
    expect(await call(`${moveTo([1, 2])} ${action}`)).toMatchObject(warned)
    for (const entity of ['--topic t', '--broker 1']) expect(await configured(entity)).toEqual([])
  }
}, 30_000)

it('a replica that is named twice is refused before throttles are set', async () => {
  const { call, run, configured, moveTo } = await twoBrokers()
  await run('kafka-topics --create --topic t --replica-assignment 1')
  const { code, stdout } = await call(`${moveTo([1, 1])} --execute --throttle 1000`)
  for (const entity of ['--topic t', '--broker 1']) expect(await configured(entity)).toEqual([])
  expect([code, stdout]).toEqual([1, expect.stringContaining('t-0 has a broker twice')])
}, 30_000)

it('kafka-reassign-partitions can refuse to change the replication factor', async () => {
  const { call, run, moveTo } = await twoBrokers()
  await run('kafka-topics --create --topic t --replica-assignment 1')
  const { code, stdout } = await call(
    `${moveTo([1, 2])} -execute -disallow-replication-factor-change`,
  )
  expect([code, stdout]).toEqual([1, expect.stringMatching(/t-0: .*replicas from 1 to 2/)])
})

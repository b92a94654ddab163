import { type StdioOptions, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import { expect, it, onTestFinished } from 'vitest'
import { configure } from '../../../../src/cli/commands/configuration.ts'
import { parseServe } from '../../../../src/cli/parse-serve.ts'
import { startChild } from '../../../../src/env/node/process/child-process.ts'
import { planSingle } from '../../../../src/launch/plan-cluster.ts'
import { settingOfNode } from '../../../../src/launch/service-settings.ts'
import { connected } from '../../../connected.ts'
import { HOST } from '../../../host.ts'
import { freePort } from '../../../start-node.ts'
import { built, OttlaProcess } from '../process.ts'

const TIMEOUT_MS = 60_000
const ANY_PORTS = ['--host', HOST, '--base-port', '0']
const NO_DELAY = '--set=group.initial.rebalance.delay.ms=0'

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'ottla-cluster-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  return directory
}

function ottla(directory: string, ...argv: string[]): OttlaProcess {
  const child = new OttlaProcess(argv, directory)
  onTestFinished(async () => {
    child.process.kill('SIGKILL')
    await child.end()
  })
  return child
}

function clientOf(addresses: string): Kafka {
  return new Kafka({
    brokers: addresses.split(','),
    logLevel: logLevel.NOTHING,
    connectionTimeout: TIMEOUT_MS,
    retry: { retries: 60, initialRetryTime: 30, maxRetryTime: 300 },
  })
}

async function adminOf(kafka: Kafka) {
  const admin = await connected(kafka.admin())
  return admin
}

async function produce(kafka: Kafka, topic: string, values: readonly string[]): Promise<void> {
  const producer = kafka.producer()
  await producer.connect()
  for (const value of values) await producer.send({ topic, acks: -1, messages: [{ value }] })
  await producer.disconnect()
}

/**
 * Returns each value once: when a leader fails, a client may send a record again, and a group may
 * read it again.
 */
async function consume(kafka: Kafka, topic: string, count: number): Promise<string[]> {
  const consumer = kafka.consumer({ groupId: `of-${topic}`, maxWaitTimeInMs: 50 })
  const values = new Set<string>()
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message }) => void values.add(message.value?.toString() ?? ''),
  })
  await expect.poll(() => values.size, { timeout: TIMEOUT_MS }).toBe(count)
  await consumer.disconnect()
  return [...values]
}

it('all nodes run in one process, and can fail and return one by one', async () => {
  const directory = temporaryDirectory()
  const cluster = ottla(directory, 'cluster', '--in-process', ...ANY_PORTS, NO_DELAY)
  const [, addresses = ''] = await cluster.prints(/ready after \d+ ms: (\S+)/)
  expect(addresses.split(',')).toHaveLength(3)
  const kafka = clientOf(addresses)
  const admin = await adminOf(kafka)
  await admin.createTopics({
    topics: [{ topic: 'orders', numPartitions: 1 }],
    timeout: TIMEOUT_MS,
  })
  await produce(kafka, 'orders', ['a'])

  expect((await ottla(directory, 'cluster', 'kill', '1').end()).code).toBe(0)
  await produce(kafka, 'orders', ['b'])
  expect((await ottla(directory, 'cluster', 'restart', '1').end()).code).toBe(0)
  await cluster.prints(/node 1 ready[\s\S]*node 1 ready/)
  expect(await consume(kafka, 'orders', 2)).toEqual(['a', 'b'])

  cluster.process.kill('SIGTERM')
  expect((await cluster.end()).code).toBe(0)
  // The nodes find each other on their new ports, although the metadata log contains the old ones.
  await ottla(directory, 'cluster', '--in-process', ...ANY_PORTS).prints(/ready after/)
}, 120_000)

it('a file shows where the nodes are, and their failover', async () => {
  const directory = temporaryDirectory()
  const path = join(directory, 'output')
  const argv = [built, 'cluster', '--in-process', '--topic', 'orders:3', ...ANY_PORTS]
  const stdio: StdioOptions = ['ignore', openSync(path, 'w'), 'ignore']
  const cluster = spawn(process.execPath, argv, { cwd: directory, stdio })
  const ended = once(cluster, 'exit')
  onTestFinished(async () => {
    cluster.kill('SIGKILL')
    await ended
  })
  const shows = (pattern: RegExp) =>
    expect.poll(() => readFileSync(path, 'utf8'), { timeout: TIMEOUT_MS }).toMatch(pattern)
  await shows(/runs 3 nodes; .* in .\/cluster-data\nwho may connect.*\nfor anybody.*\nready after/)
  await ottla(directory, 'cluster', 'kill', '1').end()
  await shows(/^new leaders: node 0 leads \d partitions?, node 2 leads \d partitions?$/m)
  await shows(/^cluster degraded: node 1 is stopped; 3 partitions under-replicated$/m)
}, 120_000)

it.each(['starting', 'ready'])(
  'a node that is %s stops cleanly on Windows',
  async (state) => {
    const { platform } = process
    onTestFinished(() => void Object.defineProperty(process, 'platform', { value: platform }))
    Object.defineProperty(process, 'platform', { value: 'win32' })
    const messages: unknown[] = []
    const { spec } = await configure(parseServe(['--host', HOST, '--port', '0', '--memory']), {})
    const [plan] = planSingle(spec).nodes
    const node = startChild({
      script: built,
      args: ['serve'],
      env: { OTTLA_SUPERVISED: '1' },
      logFile: join(temporaryDirectory(), 'ottla.log'),
      heard: (message) => messages.push(message),
    })
    onTestFinished(() => void node.signal('SIGKILL'))
    if (state === 'ready') {
      await expect.poll(() => messages, { timeout: TIMEOUT_MS }).toEqual([{ type: 'listening' }])
      node.tell({ type: 'start', plan, logLevel: 'info', logFormat: 'json' })
      await expect.poll(() => messages, { timeout: TIMEOUT_MS }).toContainEqual({ type: 'ready' })
    }
    node.signal('SIGTERM')
    expect(await node.exited).toEqual({ code: 0, signal: null })
  },
  60_000,
)

it('each node has its own HTTP ports', () => {
  const ofNode = (key: string, value: string, nodeId: number) =>
    settingOfNode({ key, value, source: 'test' }, nodeId).value
  expect(ofNode('ottla.schema.registry.port', '8081', 2)).toBe('8083')
  expect(ofNode('ottla.metrics.port', '9308', 0)).toBe('9308')
  expect(ofNode('ottla.metrics.port', '0', 2)).toBe('0')
  expect(ofNode('num.partitions', '3', 2)).toBe('3')
})

it('a port that is in use is reported before any node starts', async () => {
  const taken = createServer()
  onTestFinished(() => void taken.close())
  await once(taken.listen(0, HOST), 'listening')
  const address = taken.address()
  if (typeof address !== 'object' || address === null) throw new Error('not a port')
  // The ports of the quorum are 10,000 above those of clients.
  const ports = ['--host', HOST, '--base-port', String(address.port - 10_000)]
  const cluster = ottla(temporaryDirectory(), 'cluster', ...ports, '--memory')
  const { code, stdout, stderr } = await cluster.end()
  expect(stderr).toMatch(/^ottla: cannot listen on \S+: the port is in use; .* --base-port\n$/)
  expect(stdout).toBe('')
  expect(code).toBe(1)
}, 60_000)

it.each([
  [
    'num.partiton=3',
    /^ottla: --set: num\.partiton is not [^\n]+; did you mean num\.partitions\?\n$/,
  ],
  ['num.partitions=x', 'ottla: --set: num.partitions=x must be a whole number\n'],
  ['advertised.host.name=kafka', /^ottla: --set: advertised\.host\.name is a former key; use /],
])('--set %s is refused before any node starts', async (setting, message) => {
  const cluster = ottla(temporaryDirectory(), 'cluster', ...ANY_PORTS, '--set', setting)
  const { code, stdout, stderr } = await cluster.end()
  expect(stderr).toMatch(message)
  expect([code, stdout]).toEqual([1, ''])
})

it('a new node waits for a cluster that is not running yet, for a limited time', async () => {
  const patience = ['--set', 'initial.broker.registration.timeout.ms=1000']
  const node = ottla(temporaryDirectory(), 'serve', '--join', `${HOST}:1`, '-p', '0', ...patience)
  const { code, stdout, stderr } = await node.end()
  expect(stdout).toContain('waiting for the cluster')
  expect(stderr).toMatch(/^ottla: cannot join the cluster: [^\n]+ECONNREFUSED\n$/)
  expect(code).toBe(1)
})

it('a new node needs only the address of another one', async () => {
  const directory = temporaryDirectory()
  const cluster = ottla(directory, 'cluster', '--in-process', ...ANY_PORTS, '--memory', NO_DELAY)
  const [, first = ''] = await cluster.prints(/ready after \d+ ms: ([^,]+)/)
  const serve = ['serve', '--join', first, '--port', '0', NO_DELAY]
  const joined = [
    ottla(directory, ...serve, '--data-dir', 'one'),
    ottla(directory, ...serve, '--data-dir', 'two'),
  ]
  const [{ addresses: [address = ''] = [] } = {}] = await Promise.all(
    joined.map((node) => node.ready()),
  )
  const kafka = clientOf(address)
  const admin = await adminOf(kafka)
  const ids = async () => (await admin.describeCluster()).brokers.map(({ nodeId }) => nodeId).sort()
  await expect.poll(ids, { timeout: TIMEOUT_MS }).toEqual([0, 1, 2, 3, 4])
  await admin.createTopics({
    topics: [{ topic: 'wide', numPartitions: 1, replicationFactor: 5 }],
    timeout: TIMEOUT_MS,
  })
  await produce(kafka, 'wide', ['a'])
  expect(await consume(kafka, 'wide', 1)).toEqual(['a'])

  // A node that returns keeps its identity, even if its first disk was replaced.
  joined[1]?.process.kill('SIGTERM')
  await joined[1]?.end()
  await ottla(directory, ...serve, '--set', 'log.dirs=new,two').ready()
  await expect.poll(ids, { timeout: TIMEOUT_MS }).toEqual([0, 1, 2, 3, 4])
}, 120_000)

it('a node that joins as a voter becomes a voter', async () => {
  const directory = temporaryDirectory()
  const cluster = ottla(directory, 'cluster', '-n', '1', ...ANY_PORTS, '--memory')
  const [, first = ''] = await cluster.prints(/ready after \d+ ms: (\S+)/)
  const listeners = `PLAINTEXT://${HOST}:${await freePort()},CONTROLLER://${HOST}:${await freePort()}`
  const node = ottla(
    directory,
    ...['serve', '--join', first, '--voter', '--set', `listeners=${listeners}`],
  )
  await node.prints(/this controller is now a voter/)
}, 120_000)

it('a single-node cluster without a controller listener cannot be joined', async () => {
  const directory = temporaryDirectory()
  const lone = ottla(directory, 'serve', '--port', '0', '--memory')
  const { addresses: [address = ''] = [] } = await lone.ready()
  const { code, stderr } = await ottla(directory, 'serve', '--join', address, '-p', '0').end()
  expect(stderr).toMatch(
    /^ottla: the broker at \S+ is a single-node cluster .* with --joinable[^\n]+\n$/,
  )
  expect(code).toBe(1)
}, 60_000)

it('says so if the folder has a cluster of another size, and refuses to start no majority', async () => {
  const directory = temporaryDirectory()
  const cluster = (nodes: string, ...more: string[]) =>
    ottla(directory, 'cluster', '--nodes', nodes, '--in-process', ...ANY_PORTS, ...more)
  const outputOf = async (running: OttlaProcess) => {
    await running.prints(/ready after/)
    running.process.kill('SIGTERM')
    return (await running.end()).stderr
  }
  expect(await outputOf(cluster('1'))).not.toContain('--nodes')
  expect(await outputOf(cluster('2'))).toContain('a cluster of 1 node, not of 2; use --nodes 1')
  expect(await cluster('1').end()).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('2 nodes, not of 1; use --nodes 2, or another --data-dir'),
  })
  expect(await outputOf(cluster('1', '--memory'))).not.toContain('--nodes')
})

import { once } from 'node:events'
import { connect } from 'node:net'
import { Kafka, logLevel } from 'kafkajs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { connected } from '../../connected.ts'
import { folderWith } from '../embed/init/files.ts'
import { OttlaProcess } from './process.ts'

const TIMEOUT_MS = 90_000
const PATIENT = { timeout: TIMEOUT_MS }
const PROGRAM = 'console.log(JSON.stringify(process.env)); process.stdin.resume()'

/** Starts `ottla run`. The test then acts as its program, with the variables that this has got. */
async function run(options: string, folder = folderWith({})('')) {
  const words = ['run', ...options.split(' '), '--', process.execPath, '-e', PROGRAM]
  const child = new OttlaProcess(words, folder)
  const end = () => {
    child.process.stdin?.end()
    return child.end()
  }
  onTestFinished(async () => void (await end()))
  const variables = JSON.parse((await child.prints(/^\{.*\}$/m))[0])
  const ottla = (line: string) => new OttlaProcess(line.split(' '), folder, variables).end()
  const admin = (path: string, method = 'POST', body?: object) =>
    fetch(`${variables.OTTLA_ADMIN_URL}/v1/test${path}`, { method, body: JSON.stringify(body) })
  return { variables, ottla, admin, end }
}

function clientOf(servers: string) {
  const retry = { retries: 100, initialRetryTime: 30, maxRetryTime: 200 }
  const timeouts = { connectionTimeout: 2_000, requestTimeout: 2_000 }
  return new Kafka({ brokers: servers.split(','), logLevel: logLevel.NOTHING, retry, ...timeouts })
}

/** Fails the leader of `orders` in each way, and checks that clients go on and lose nothing. */
async function failOver(servers: string, act: (action: string, id: number) => Promise<unknown>) {
  // kafkajs never gives up a bootstrap server that accepts connections but does not answer.
  let reachable = servers
  const partition = async () => {
    const admin = clientOf(reachable).admin()
    const { topics } = await admin.fetchTopicMetadata({ topics: ['orders'] })
    await admin.disconnect()
    return topics[0].partitions[0]
  }
  const sent = []
  for (const [fault, remedy] of [
    ['kill', 'restart'],
    ['isolate', 'heal'],
    ['pause', 'resume'],
  ]) {
    const { leader } = await partition()
    await act(fault, leader)
    reachable = servers.split(',').toSpliced(leader, 1).join()
    await expect.poll(async () => (await partition()).leader, PATIENT).not.toBe(leader)
    const producer = await connected(clientOf(reachable).producer())
    sent.push(...(await producer.send({ topic: 'orders', messages: [{ value: fault }] })))
    await act(remedy, leader)
    await expect.poll(async () => (await partition()).isr.length, PATIENT).toBe(3)
  }
  const offsets = sent.map(({ baseOffset }) => Number(baseOffset))
  expect(offsets[0] < offsets[1] && offsets[1] < offsets[2]).toBe(true)
}

describe('the program of ottla run --nodes 3', PATIENT, () => {
  it('fails nodes with ottla cluster', async () => {
    const { variables, ottla, end } = await run('--nodes 3 -t orders')
    await failOver(variables.KAFKA_BROKERS, async (action, id) => {
      expect(await ottla(`cluster ${action} ${id}`)).toMatchObject({ code: 0 })
    })
    // Nodes in memory keep their data, even if all were down at once.
    for (const id of [0, 1, 2]) await ottla(`cluster kill ${id}`)
    expect((await ottla('cluster status')).code).toBe(1)
    for (const id of [0, 1, 2]) await ottla(`cluster restart ${id}`)
    const { stdout } = await ottla(
      'consume orders --from start --exit -X default.api.timeout.ms=60000',
    )
    expect([...new Set(stdout.trim().split('\n'))]).toEqual(['kill', 'isolate', 'pause'])
    // The run ends although a node still waits for its quorum.
    for (const line of ['kill 0', 'kill 1', 'restart 2']) await ottla(`cluster ${line}`)
    expect(await end()).toMatchObject({ code: 0, stderr: '' })
  })

  it('stops a node cleanly, which hands its partitions over first', async () => {
    const { variables, ottla } = await run('--nodes 3 -t orders:3')
    expect(await ottla('cluster stop 0')).toMatchObject({ code: 0, stdout: 'node 0: stop done\n' })
    const admin = clientOf(variables.KAFKA_BROKERS.split(',')[1]).admin()
    const { topics } = await admin.fetchTopicMetadata().finally(admin.disconnect)
    expect(topics.flatMap((it) => it.partitions.map(({ leader }) => leader))).not.toContain(0)
    expect((await ottla('cluster stop 0')).stderr).toContain('node 0 is not running')
    expect((await ottla('cluster restart 0')).code).toBe(0)
  })

  it('fails nodes through the admin port, also those of a cluster that it has added', async () => {
    const { admin, end } = await run('--nodes 3 --admin-port 0')
    expect((await admin('/nodes/0/kill')).status).toBe(200)
    expect(await (await admin('/nodes/0/kill')).json()).toEqual({ error: 'node 0 is not running' })
    const nodes = await (await admin('/nodes', 'GET')).json()
    expect(nodes.map(({ state }) => state)).toEqual(['stopped', 'running', 'running'])
    const added = await admin('/brokers', 'POST', { brokers: 3, topics: ['orders'] })
    const { id, bootstrapServers } = await added.json()
    await failOver(bootstrapServers, async (action, node) => {
      expect((await admin(`/brokers/${id}/nodes/${node}/${action}`)).status).toBe(200)
    })
    await admin(`/brokers/${id}`, 'DELETE')
    // The clients of the added cluster count, so nothing says that no client has come.
    expect(await end()).toMatchObject({ code: 0, stderr: '' })
  })

  it('spares a cluster that ran in the folder before, but not one that it has started', async () => {
    const folder = folderWith({})('')
    const outside = (line: string) => new OttlaProcess(line.split(' '), folder).end()
    const START = 'cluster --nodes 1 --port 0 --memory --in-process --detach'
    onTestFinished(async () => void (await outside('stop')))
    await outside(START)
    const { ottla } = await run('--nodes 3', folder)
    const size = async () => JSON.parse((await ottla('cluster status -o json')).stdout).nodes.length
    expect(await size()).toBe(3)
    await outside('stop')
    await ottla(START)
    expect(await size()).toBe(1)
  })
})

it('a single node starts again at the same addresses, with its data', PATIENT, async () => {
  const { variables, admin, ottla } = await run('--admin-port 0 --with registry -t orders')
  await ottla('produce orders --value tea')
  await admin('/nodes/1/kill')
  const [host, port] = variables.KAFKA_BROKERS.split(':')
  await expect(once(connect(Number(port), host), 'connect')).rejects.toThrow('ECONNREFUSED')
  await admin('/nodes/1/restart')
  expect((await ottla('consume orders --from start --exit')).stdout).toBe('tea\n')
  expect((await fetch(`${variables.SCHEMA_REGISTRY_URL}/subjects`)).status).toBe(200)
})

it('added brokers count in the reports while they run, and afterwards', PATIENT, async () => {
  const { admin } = await run('--admin-port 0 --check --chaos --seed 1')
  const added = await admin('/brokers', 'POST', { topics: ['orders'] })
  const { id, bootstrapServers } = await added.json()
  const producer = await connected(clientOf(bootstrapServers).producer())
  const reportOf = async (path: string) => (await admin(path, 'GET')).json()
  const send = (acks: number) =>
    producer.send({ topic: 'orders', acks, messages: [{ value: 'a' }] })
  const countEvents = () => send(-1).then(async () => (await reportOf('/chaos')).events.length)
  await expect.poll(countEvents, PATIENT).toBeGreaterThan(0)
  await send(0)
  // The broker answers this request after it has read the one without an answer.
  await send(-1)
  const expected = {
    findings: expect.arrayContaining([expect.objectContaining({ kind: 'acks-zero', count: 1 })]),
    chaos: { counts: (await reportOf(`/brokers/${id}/chaos`)).counts },
  }
  expect(await reportOf('/findings')).toMatchObject(expected)
  await admin(`/brokers/${id}`, 'DELETE')
  expect(await reportOf('/findings')).toMatchObject(expected)
})

it('a paused node does not outlive a supervisor that is killed', PATIENT, async () => {
  const folder = folderWith({})('')
  const cluster = new OttlaProcess(['cluster', '-n1', '-p0', '--memory'], folder)
  onTestFinished(() => void cluster.process.kill())
  const [, port] = await cluster.prints(/ready after \d+ ms: \S+:(\d+)/)
  await new OttlaProcess(['cluster', 'pause', '0'], folder).end()
  cluster.process.kill('SIGKILL')
  const knock = async () => {
    const socket = connect(Number(port), '127.0.0.1')
    return once(socket, 'connect').then(
      () => void socket.destroy(),
      ({ code }) => code,
    )
  }
  await expect.poll(knock, { ...PATIENT, interval: 200 }).toBe('ECONNREFUSED')
})

// Follows "From one node to three" of docs/operating/cluster.md.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { codeBlocks, readPage } from '../../../docs/markdown.ts'
import { HOST } from '../../../host.ts'
import { commandOf } from '../../../operator/guides.ts'
import { freePort } from '../../../start-node.ts'
import { configOfServe } from '../config-of-serve.ts'
import { built, OttlaProcess } from '../process.ts'
import { tool } from '../tools/tool-run.ts'

const PATIENT = { timeout: 60_000 }
const running: OttlaProcess[] = []
let folder: string
let ports: number[]

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ottla-joinable-'))
  ports = []
  while (ports.length < 4) {
    // Each controller needs the port 10000 above.
    const port = await freePort()
    if (port <= 55_535 && ports.every((other) => Math.abs(other - port) !== 10_000))
      ports.push(port)
  }
})
afterEach(async () => {
  await Promise.all(running.splice(0).map(kill))
  rmSync(folder, { recursive: true })
})

const addressOf = (id: number) => `${HOST}:${ports[id - 1]}`
const ottla = (line: string) =>
  tool(line.split(' '), { variables: { KAFKA_BROKERS: [1, 2, 3].map(addressOf).join() } })

function serve(id: number, options = '', main = built): OttlaProcess {
  const line = `serve --host ${HOST} -p ${ports[id - 1]} --data-dir ${id} ${options}`
  running[id] = new OttlaProcess(line.trim().split(' '), folder, {}, main)
  return running[id]
}

function kill(node: OttlaProcess) {
  node.process.kill('SIGKILL')
  return node.end()
}

/** Returns the ids of the voters that follow the leader or are it. */
async function voters(): Promise<string> {
  const { stdout } = await ottla('kafka-metadata-quorum describe --replication')
  const rows = stdout.matchAll(/^(\d+)\s+\S+\s+\d+\s+0\s.*(Leader|Follower)/gm)
  return [...rows]
    .map(([, id]) => id)
    .sort()
    .join()
}

/** Writes a record and commits an offset, in one transaction. */
async function transact(value: number): Promise<void> {
  const brokers = [1, 2, 3].map(addressOf)
  const retry = { retries: 100, initialRetryTime: 50, maxRetryTime: 300 }
  const kafka = new Kafka({ brokers, retry, logLevel: logLevel.NOTHING, connectionTimeout: 10_000 })
  const producer = kafka.producer({ transactionalId: 'till', retry })
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.send({ topic: 'orders', messages: [{ value: String(value) }] })
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, offset: '1' }] }]
  await transaction.sendOffsets({ consumerGroupId: `group-${value}`, topics })
  await transaction.commit()
  await producer.disconnect()
}

it('a plain node grows to three, any of which may fail, and restarts without options', async () => {
  await serve(1, '--topic orders', process.env['OTTLA_FORMER_MAIN']).ready()
  await transact(0)
  await kill(running[1])
  await serve(1, '--joinable').ready()
  for (const id of [2, 3]) await serve(id, `--join ${addressOf(1)}`).ready()
  const rebalance = commandOf('cluster', 'ottla cluster rebalance --replicas').slice(
    'ottla '.length,
  )
  expect(await ottla(`${rebalance} --yes`)).toMatchObject({ code: 0 })
  await ottla('topic create later')
  const { stdout } = await ottla('kafka-topics --describe --topic later')
  expect(stdout).toMatch(/ReplicationFactor: 3.*min.insync.replicas=2/)

  const whenWhole = async () => {
    await expect.poll(voters, PATIENT).toBe('1,2,3')
    const lacking = () => ottla('kafka-topics --describe --under-replicated-partitions')
    await expect.poll(lacking, PATIENT).toMatchObject({ code: 0, stdout: '' })
  }
  for (const id of [1, 2, 3]) {
    await whenWhole()
    await kill(running[id])
    const info = async () => (await ottla('cluster info -o json')).stdout
    await expect.poll(info, PATIENT).toMatch(/"brokers": ?2/)
    await transact(id)
    await serve(id).ready()
  }

  await whenWhole()
  await Promise.all(running.map(kill))
  rmSync(join(folder, '1'), { recursive: true })
  await Promise.all([serve(2).ready(), serve(3).ready()])
  await serve(1, `--set node.id=1 --join ${addressOf(2)}`).ready()
  await running[1].prints(/is now a voter/)
  await whenWhole()
  expect((await ottla('consume orders --from start --exit')).stdout).toBe('0\n1\n2\n3\n')
  const { stdout: offsets } = await ottla('kafka-consumer-groups --describe --all-groups')
  expect(offsets.match(/^group-\d +orders +0 +1 /gm)).toHaveLength(4)
}, 300_000)

it('a second node gets no vote, and a fourth only that of a removed voter', async () => {
  await serve(1, '--joinable').ready()
  await serve(2, `--join ${addressOf(1)}`).ready()
  await ottla('topic create before')
  await Promise.all(running.map(kill))
  await serve(1).ready()
  expect(await voters()).toBe('1')
  await Promise.all([serve(2).ready(), serve(3, `--join ${addressOf(1)}`).ready()])
  await expect.poll(voters, PATIENT).toBe('1,2,3')
  await serve(4, `--join ${addressOf(3)}`).ready()
  await ottla('topic create after')
  await expect.poll(voters, PATIENT).toBe('1,2,3')
  const { stdout } = await ottla('kafka-metadata-quorum describe --replication')
  const [, directoryId] = /^2\s+(\S+)/m.exec(stdout) ?? []
  await ottla(`kafka-metadata-quorum remove-controller -i 2 -d=${directoryId}`)
  await expect.poll(voters, PATIENT).toBe('1,3,4')
  const rehearsed = await configOfServe('--data-dir', join(folder, '4'), '--rehearse')
  expect(rehearsed.get('controller.quorum.bootstrap.servers')).toEqual([])
}, 120_000)

it('a node with users opens no controller without a login, unless it is told to', async () => {
  const user = '--user admin:secret'
  const { stderr } = await serve(1, `--joinable ${user}`).end()
  expect(stderr).toContain('protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT')
  const blocks = codeBlocks(readPage('docs/operating/cluster.md')).map((it) => it.lines.join('\n'))
  writeFileSync(join(folder, 'login'), blocks.find((text) => text.includes('jaas')) ?? '')
  const open = '--set listener.security.protocol.map=CONTROLLER:PLAINTEXT'
  await serve(1, `--joinable ${user} -c login ${open}`).prints(/the CONTROLLER port is open/)
  await kill(running[1])
  await serve(1, `--joinable ${user} -c login`).ready()
  const others = [2, 3].map((id) => serve(id, `--join ${addressOf(1)} ${user} -c login`))
  await Promise.all(others.map((node) => node.prints(/is now a voter/)))
  expect(running.map(({ stdout }) => stdout).join()).not.toContain('port is open')
}, 120_000)

it('the controller listens and is advertised where the listener for brokers is', async () => {
  const config = await configOfServe(
    ...['--joinable', '--data-dir', folder, '--set', 'inter.broker.listener.name=NODES'],
    ...['--set', 'listeners=OUT://:9092,NODES://10.0.0.1:9192'],
    ...['--set', 'advertised.listeners=OUT://public:9092,NODES://private:9192'],
  )
  expect(config.get('listeners')).toMatch(/,CONTROLLER:\/\/10.0.0.1:19192$/)
  expect(config.get('advertised.listeners')).toMatch(/,CONTROLLER:\/\/private:19192$/)
  await expect(configOfServe('--joinable', '-p', '0')).rejects.toThrow('needs a fixed --port')
})

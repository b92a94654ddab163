import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { HOST } from '../../../host.ts'
import { freePort } from '../../../start-node.ts'
import { OttlaProcess } from '../process.ts'
import { tool } from '../tools/tool-run.ts'

const ACLS = 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer'
const running: OttlaProcess[] = []
let folder: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ottla-join-'))
})
afterEach(async () => {
  await Promise.all(running.splice(0).map(kill))
  rmSync(folder, { recursive: true })
})

function serve(line: string, ...settings: string[]): OttlaProcess {
  const set = settings.flatMap((setting) => ['--set', setting])
  running.push(new OttlaProcess(['serve', ...line.split(' '), ...set], folder))
  return running.at(-1)!
}

function kill(node: OttlaProcess) {
  node.process.kill('SIGKILL')
  return node.end()
}

async function twoNodes(...settings: string[]) {
  const [address, quorum] = [`${HOST}:${await freePort()}`, `${HOST}:${await freePort()}`]
  const ofFirst = [
    `listeners=PLAINTEXT://${address},CONTROLLER://${quorum}`,
    'controller.listener.names=CONTROLLER',
    `controller.quorum.voters=1@${quorum}`,
  ]
  const joining = `--join ${address} --host ${HOST} -p ${await freePort()} --data-dir second`
  return {
    first: () => serve('--data-dir first', ...ofFirst, ...settings),
    second: (...own: string[]) => serve(joining, ...own),
    joining,
    ottla: (line: string) => tool(line.split(' '), { variables: { KAFKA_BROKERS: address } }),
  }
}

it("a joined node has the cluster's values, also if it starts first, unless it gets others", async () => {
  const { first, second, ottla } = await twoNodes(
    ...['log.retention.hours=-1', ACLS, 'super.users=User:ANONYMOUS;User:CN=Zoë\\, Ltd'],
    'num.partitions=3',
  )
  const differing = async () => JSON.parse((await ottla('cluster info -o json')).stdout)
  const metricsPort = await freePort()
  const nodes = [first(), second('num.partitions=5', `ottla.metrics.port=${metricsPort}`)]
  await Promise.all(nodes.map((node) => node.ready()))
  expect(nodes[1].stdout).toMatch(/"log.retention.ms=-1".*settings taken over from the cluster/)
  expect(await differing()).toMatchObject({ differingSettings: [{ key: 'num.partitions' }] })
  const metrics = async () => (await fetch(`http://${HOST}:${metricsPort}/metrics`)).text()
  await expect.poll(metrics).toContain('ottla_differing_settings 1\n')

  await Promise.all(nodes.map(kill))
  const again = second()
  await again.prints(/"num.partitions=3".*settings taken over from the cluster/)
  await Promise.all([first().ready(), again.ready()])
  expect(await differing()).toMatchObject({ cluster: { brokers: 2 }, differingSettings: [] })
})

it('a wrong clock shows in the log, in the metrics and in cluster info', async () => {
  const { first, joining, ottla } = await twoNodes()
  const [shim, metricsPort] = [join(folder, 'ahead.cjs'), await freePort()]
  writeFileSync(shim, 'const { now } = Date; Date.now = () => now() + 7_200_000')
  const words = `serve ${joining} --set ottla.metrics.port=${metricsPort}`.split(' ')
  const nodes = [first(), new OttlaProcess(words, folder, { NODE_OPTIONS: `--require "${shim}"` })]
  running.push(nodes[1])
  await Promise.all(
    nodes.map((node) => node.prints(/"aheadSeconds":7\d{3},.*the clock of a node differs/)),
  )
  const metrics = async () => (await fetch(`http://${HOST}:${metricsPort}/metrics`)).text()
  await expect.poll(metrics).toContain('ottla_wrong_clocks 1\n')
  expect((await ottla('cluster info')).stdout).toMatch(
    /node \d+ is 120 minutes ahead, so it deletes nothing by age/,
  )
})

it('a node that joins a cluster which is not joinable stays a broker, also without --join', async () => {
  const { first, second, ottla } = await twoNodes()
  const nodes = [first(), second()]
  await Promise.all(nodes.map((node) => node.ready()))
  await Promise.all(nodes.map(kill))
  await Promise.all([serve(`--host ${HOST} -p 0 --data-dir second`).ready(), first().ready()])
  const { stdout } = await ottla('kafka-metadata-quorum describe --replication')
  expect(stdout).toMatch(/^2\s.*Observer/m)
})

it('the admin port of a joined node is audited if the cluster is', async () => {
  const { first, joining } = await twoNodes('ottla.audit.log.enable=true')
  const port = await freePort()
  const nodes = [first(), serve(`${joining} --admin-port ${port}`)]
  await Promise.all(nodes.map((node) => node.ready()))
  await fetch(`http://${HOST}:${port}/v1/test/faults`, { method: 'DELETE' })
  await expect.poll(() => nodes[1].stdout).toContain('"api":"DELETE /v1/test/faults"')
})

it('a node names what it cannot take over, and joins once it has that', async () => {
  const secret = 'delegation.token.secret.key=hush'
  const { first, second } = await twoNodes(secret)
  await first().ready()
  const { stdout, stderr } = await second().end()
  expect(stderr).toContain('delegation.token.secret.key (a secret)')
  expect(stdout + stderr).not.toContain('hush')
  const unreachable = await second(secret, `listeners=OTHER://${HOST}:0`).end()
  expect(unreachable.stderr).toContain('listeners (the other brokers name theirs PLAINTEXT)')
  await second(secret).ready()
})

it('a node with an empty disk finds its cluster, though the list of controllers has changed', async () => {
  const [quorum, stranger] = [`${HOST}:${await freePort()}`, `${HOST}:${await freePort()}`]
  const start = (id: number, ...settings: string[]) =>
    serve(`--data-dir ${id}`, `node.id=${id}`, 'controller.listener.names=CONTROLLER', ...settings)
  const listeners = `listeners=PLAINTEXT://${HOST}:0`
  await start(
    1,
    `${listeners},CONTROLLER://${quorum}`,
    `controller.quorum.voters=1@${quorum}`,
  ).ready()
  const outcomes = [quorum, `${quorum},${stranger}`].map(async (list, at) => {
    const servers = `controller.quorum.bootstrap.servers=${list}`
    const node = start(2 + at, listeners, 'process.roles=broker', servers)
    return (await node.prints(/"ready"|belongs to another/))[0]
  })
  expect(await Promise.all(outcomes)).toEqual(['"ready"', 'belongs to another'])
})

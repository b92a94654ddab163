// Clusters whose nodes have different releases. The suite `tests-older-nodes` gives the real ones.
// Without it, they are copies of this build that state another version.
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { reservedPorts } from '../../src/env/free-ports.ts'
import { NodeNetwork } from '../../src/env/node/net/network.ts'
import { quietLogger } from '../../src/env/quiet-logger.ts'
import { HOST } from '../host.ts'
import { built, endInput, OttlaProcess } from '../unit/cli/process.ts'

const { version } = JSON.parse(readFileSync(join(built, '../../package.json'), 'utf8'))
const minor = Number(version.split('.')[1])
const root = mkdtempSync(join(tmpdir(), 'ottla-older-nodes-'))
afterAll(() => rmSync(root, { recursive: true }))

function copyAs(release: string): string {
  const dist = join(root, release)
  cpSync(dirname(built), dist, { recursive: true, filter: (it) => !it.endsWith('.compile-cache') })
  for (const file of globSync(`${dist}/*.js`))
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(`"${version}"`, `"${release}"`))
  return join(dist, 'main.js')
}

const previous = process.env['OTTLA_FORMER_MAIN'] ?? copyAs(`0.${minor - 1}.0`)
const older = process.env['OTTLA_OLDER_MAIN'] ?? copyAs(`0.${minor - 2}.0`)
const REFUSAL = `has a release before 0.${minor - 1}.0, which cannot be in a cluster with ${version}. Stop all nodes`
const TIMEOUT_MS = 180_000

type Roles = 'broker' | 'controller' | 'broker,controller'
const MIXED: Roles[] = ['broker,controller', 'broker,controller', 'controller', 'broker']

async function clusterOf(roles: readonly Roles[]) {
  const folder = mkdtempSync(join(root, 'cluster-'))
  const network = new NodeNetwork({ logger: quietLogger })
  const ports = await reservedPorts(network, HOST, 2 * roles.length)
  const broker = (id: number) => `${HOST}:${ports[2 * id]}`
  const controller = (id: number) => `${HOST}:${ports[2 * id + 1]}`
  const ids = [...roles.keys()]
  const brokers = ids.filter((id) => roles[id] !== 'controller')
  const voters = ids.filter((id) => roles[id] !== 'broker')
  const nodes = new Map<number, OttlaProcess>()
  const stop = async (id: number, signal?: NodeJS.Signals) => {
    nodes.get(id)?.process.kill(signal)
    await nodes.get(id)?.end()
  }
  onTestFinished(async () => {
    await Promise.all(ids.map((id) => stop(id, 'SIGKILL')))
  })
  const start = (id: number, main: string) => {
    const listeners = [
      ...(brokers.includes(id) ? [`PLAINTEXT://${broker(id)}`] : []),
      ...(voters.includes(id) ? [`CONTROLLER://${controller(id)}`] : []),
    ]
    const settings = [
      `node.id=${id}`,
      `process.roles=${roles[id]}`,
      `listeners=${listeners}`,
      'controller.listener.names=CONTROLLER',
      `controller.quorum.voters=${voters.map((each) => `${each}@${controller(each)}`)}`,
      `default.replication.factor=${brokers.length}`,
    ].map((setting) => `--set=${setting}`)
    const node = new OttlaProcess(['serve', '--data-dir', `${id}`, ...settings], folder, {}, main)
    nodes.set(id, node)
    return node
  }
  /** Runs a command of this build, whatever the release of the nodes is. */
  const ottla = (line: string, input = '') => {
    const variables = { KAFKA_BROKERS: brokers.map(broker).join() }
    const command = new OttlaProcess(line.split(' '), folder, variables)
    endInput(command.process, input)
    return command.end()
  }
  let written = ''
  return {
    broker,
    start,
    stop,
    ottla,
    startAll: (main: string, some = ids) => Promise.all(some.map((id) => start(id, main).ready())),
    stopAll: () => Promise.all(ids.map((id) => stop(id))),
    /** Returns the contents of a node's files, by their paths. */
    filesOf(id: number, pattern = '{.,}*{,/*}') {
      const found = globSync(pattern, { cwd: join(folder, `${id}`), withFileTypes: true })
      const paths = found.filter((it) => it.isFile()).map((it) => join(it.parentPath, it.name))
      expect(paths).not.toEqual([])
      return new Map(paths.map((path) => [path, readFileSync(path, 'base64')]))
    },
    /** Adds a record, and expects all records so far. */
    async expectToServe() {
      const record = `${written.length}\n`
      written += record
      expect(await ottla('produce orders', record)).toMatchObject({ code: 0 })
      const { stdout } = await ottla('consume orders --from-beginning --exit')
      expect(stdout).toBe(written)
    },
  }
}

const printsRefusal = (node: OttlaProcess, of: string) =>
  expect.poll(() => node.stdout, { timeout: 30_000 }).toContain(`${of} ${REFUSAL}`)

it('nodes go from the previous release and back, one by one', { timeout: TIMEOUT_MS }, async () => {
  const cluster = await clusterOf(MIXED)
  await cluster.startAll(previous)
  await cluster.expectToServe()
  for (const main of [built, previous]) {
    for (const id of [2, 0, 3, 1]) {
      await cluster.stop(id)
      const node = cluster.start(id, main)
      await node.ready()
      await expect
        .poll(() => cluster.ottla('kafka-topics --describe --under-replicated-partitions'), {
          timeout: 30_000,
        })
        .toMatchObject({ code: 0, stdout: '' })
      await cluster.expectToServe()
      expect(node.stdout).not.toContain(REFUSAL)
    }
  }
})

it.for<[string, Roles[], number]>([
  ['a voter', MIXED, 0],
  ['a controller', MIXED, 2],
  ['a broker', MIXED, 3],
  ['the only voter', ['broker,controller', 'broker'], 0],
  // It goes by what the brokers have registered, which only the real release shows.
  ...(process.env['OTTLA_OLDER_MAIN'] ? [['a lone controller', ['broker', 'controller'], 1]] : []),
])('%s does not start among older nodes', { timeout: TIMEOUT_MS }, async ([, roles, id]) => {
  const cluster = await clusterOf(roles)
  await cluster.startAll(older)
  await cluster.expectToServe()
  await cluster.stop(id)
  const before = cluster.filesOf(id)
  const refused = cluster.start(id, built)
  await expect(refused.ready()).rejects.toThrow(REFUSAL)
  expect((await refused.end()).code).toBe(1)
  expect(cluster.filesOf(id)).toEqual(before)
  await cluster.start(id, older).ready()
  await cluster.expectToServe()

  const joined = await cluster.ottla(
    `serve --memory --host ${HOST} -p 0 --join ${cluster.broker(0)}`,
  )
  expect([joined.code, joined.stdout + joined.stderr]).toEqual([
    1,
    expect.stringContaining(REFUSAL),
  ])
})

it('all nodes stop, and only upgraded ones return', { timeout: TIMEOUT_MS }, async () => {
  const cluster = await clusterOf(MIXED)
  await cluster.startAll(older)
  await cluster.expectToServe()
  await cluster.stopAll()
  await cluster.startAll(built, [0, 1])
  for (const id of [2, 3]) {
    const before = cluster.filesOf(id, '__cluster_metadata-0/*.log')
    await printsRefusal(cluster.start(id, older), `node ${id}`)
    expect(cluster.filesOf(id, '__cluster_metadata-0/*.log')).toEqual(before)
    // The forgotten node keeps no upgraded one from a restart.
    await cluster.stop(1)
    await cluster.start(1, built).ready()
    await cluster.stop(id)
  }
  await cluster.startAll(built, [2, 3])
  await cluster.expectToServe()

  // The metadata no longer shows that this broker has had the older release.
  await cluster.stop(3)
  await printsRefusal(cluster.start(3, older), 'node 3')
})

it('a lone controller starts after its upgraded brokers', { timeout: TIMEOUT_MS }, async () => {
  const cluster = await clusterOf(['broker', 'controller'])
  await cluster.startAll(older)
  await cluster.expectToServe()
  await cluster.stopAll()
  const broker = cluster.start(0, built)
  await broker.prints(/waiting for a controller/)
  await Promise.all([cluster.start(1, built).ready(), broker.ready()])
  await cluster.expectToServe()
})

it('a node follows no older controllers that start after it', { timeout: TIMEOUT_MS }, async () => {
  const cluster = await clusterOf(MIXED)
  await cluster.startAll(older)
  await cluster.stopAll()
  const before = [0, 3].map((id) => cluster.filesOf(id, '__cluster_metadata-0/*.log'))
  const nodes = [0, 3].map((id) => cluster.start(id, built))
  for (const node of nodes) await node.prints(/waiting for a controller/)
  await cluster.startAll(older, [1, 2])
  for (const node of nodes) await printsRefusal(node, '')
  expect([0, 3].map((id) => cluster.filesOf(id, '__cluster_metadata-0/*.log'))).toEqual(before)
})

// Runs librdkafka on three nodes that are paused, starved and cut off, while members join and
// leave. An idempotent producer writes numbers. For each group protocol, one group copies them in
// transactions, and another reads the copies. OTTLA_TEST_SEED chooses other lengths and victims.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { python } from '../runner/toolchains.ts'
import { type ServerCluster, startCluster } from '../servers/cluster.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { target } from '../servers/server.ts'
import { timeoutMs, until } from '../servers/until.ts'
import { Application, Group, PARTITIONS } from './applications.ts'
import { type Fault, inject, schedule } from './faults.ts'
import { Network } from './network.ts'

/** The default, which librdkafka also uses as the timeout of a heartbeat. */
const HEARTBEAT_INTERVAL_MS = 5_000
/** With the time that the nodes need to recover, such a fault may outlast a heartbeat. */
const LONG_FAULT_MS = 3_500

const seed = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const log = (line: string) => process.stderr.write(`${line}\n`)

/** For each figure, its value on each product. */
const figures: Record<string, Record<string, number>> = {}

async function runOn(product: 'Ottla' | 'Kafka', cluster: ServerCluster, network: Network) {
  const { address, nodes } = cluster
  const topics = ['numbers', 'copies-classic', 'copies-consumer']
  const size = String(PARTITIONS.length)
  await run(process.execPath, [ottlaMain, 'topic', 'create', ...topics, '-p', size, '-b', address])
  const written = PARTITIONS.map(() => -1)
  const producer = new Application(address, 'write', ['write', 'numbers', size], (report) => {
    if (report.event === 'written') written[report.partition] = report.value
  })
  const groups = (['classic', 'consumer'] as const).flatMap((protocol) => [
    new Group(address, 'copy', protocol),
    new Group(address, 'read', protocol),
  ])
  const applications = () => [producer, ...groups.flatMap(({ all }) => all)]
  const running = () => applications().filter(({ isRunning }) => isRunning)
  const areBalanced = () => groups.every(({ isBalanced }) => isBalanced)
  const haveRead = (values: readonly number[]) =>
    groups.every(({ highest }) => values.every((value, index) => highest[index]! >= value))

  /** The deadline leaves time for a request to time out, and then for a session to expire. */
  async function waitUntil(what: string, condition: () => boolean): Promise<void> {
    try {
      await until(what, () => running().length > 0 && condition(), 2 * timeoutMs)
    } catch (error) {
      throw new Error([error, `the producer is at ${written}`, ...groups].join('\n'))
    }
  }

  function goOn(): Promise<void> {
    const next = written.map((value) => value + 1)
    return waitUntil('groups are balanced, and new records are read', () => {
      return areBalanced() && haveRead(next)
    })
  }

  /**
   * A fault does most harm while a partition is on its way between two members of a consumer group
   * (KIP-848). But if a heartbeat times out then, librdkafka loses its assignment on Kafka too. So
   * long faults wait for the end of the rebalance, and no fault prolongs the one before it.
   */
  function momentFor({ kind, ms }: Fault): Promise<void> {
    const incremental = groups.filter(({ protocol }) => protocol === 'consumer')
    const before = [...written]
    return waitUntil('records are written, and partitions move or have moved', () => {
      if (written.some((value, partition) => value === before[partition])) return false
      // If a cut lost a member's request to leave, its group would stand still for a session.
      if (kind.endsWith('cut off') && groups.some((group) => group.hasLeavingMember)) return false
      if (incremental.every(({ isBalanced }) => isBalanced)) return true
      return ms < LONG_FAULT_MS && incremental.some(({ hasFreePartition }) => hasFreePartition)
    })
  }

  await check('network', `${product}: all clients go on after each round of faults`, async () => {
    for (const group of groups) group.resize(1)
    await goOn()
    for (const { members, faults } of schedule(seed)) {
      for (const group of groups) group.resize(members)
      for (const fault of faults) {
        await momentFor(fault)
        log(`${new Date().toISOString()} ${product}: ${JSON.stringify(fault)}`)
        await inject(fault, { nodes, network, applications: running() })
      }
      await goOn()
    }
  })
  await check('transactions', `${product}: no record is lost, doubled or unread`, async () => {
    producer.close()
    assert.equal((await producer.command.finish()).code, 0, producer.command.complaints)
    assert.deepEqual(
      producer.errors.filter((name) => name.startsWith('delivery')),
      [],
    )
    await waitUntil('all records are read', () => haveRead(written))
    const mistakes = groups.flatMap((group) => group.mistakes)
    assert.deepEqual(mistakes, [])
  })
  await check('groups', `${product}: no two members own a partition at once`, async () => {
    const overlaps = groups.flatMap((group) => group.overlaps)
    assert.deepEqual(overlaps, [])
  })
  await Promise.all(applications().map(({ command }) => command.end('SIGKILL')))

  const add = (figure: string, count: number) => {
    const row = figures[figure] ?? {}
    figures[figure] = { ...row, [product]: (row[product] ?? 0) + count }
  }
  for (const { name, errors, command } of applications()) {
    for (const error of errors) add(`errors in ${error}`, 1)
    add('errors', errors.length)
    if (command.complaints !== '') log(`The log of ${name} on ${product}:\n${command.complaints}`)
  }
  for (const group of groups) {
    add(`rebalances of ${group.name}: assignments`, group.count('assigned'))
    add(`rebalances of ${group.name}: revocations`, group.count('revoked'))
    add(`rebalances of ${group.name}: losses`, group.count('lost'))
  }
  if (product === 'Kafka') return
  const logs = nodes.map(({ process }) => readFileSync(process.logFile, 'utf8')).join('\n')
  log(`The logs of the nodes of Ottla:\n${logs}`)
  const epochs = [...logs.matchAll(/"leaderId":\d+,"leaderEpoch":(\d+).*"quorum leader"/g)]
  add('elections after the first', new Set(epochs.map(([, epoch]) => epoch)).size - 1)
  add('fencings', logs.split('broker fenced:').length - 1)
}

const script = 'import confluent_kafka; print(confluent_kafka.libversion()[0])'
const version = (await run(python(), ['-c', script])).stdout.toString().trim()
print({ client: 'librdkafka on a busy machine', version })
for (const product of target() === 'real' ? (['Kafka'] as const) : (['Ottla', 'Kafka'] as const)) {
  const network = new Network()
  const cluster = await startCluster(
    { 'group.consumer.heartbeat.interval.ms': String(HEARTBEAT_INTERVAL_MS) },
    {
      kind: product === 'Kafka' ? 'kafka' : 'ottla',
      hasDefaultSessions: true,
      proxy: network.proxy,
    },
  )
  await runOn(product, cluster, network)
  await cluster.dispose()
}
log(`Figures for the seed ${seed}:`)
console.table(Object.fromEntries(Object.entries(figures).sort()))
process.exit()

// Connectors in the nodes of a cluster. With --outage=SECONDS, it also loses its majority so long.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { check, print } from '../runner/check.ts'
import { startCluster } from '../servers/cluster.ts'
import { postgresVersion, startPostgres } from '../servers/postgres.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'
import { Pipeline } from './pipeline.ts'

const { outage } = parseArgs({ options: { outage: { type: 'string' } } }).values
const folder = mkdtempSync(join(tmpdir(), 'connect-in-a-cluster-'))
const ports = [await freePort(), await freePort(), await freePort()]
const [cluster, postgres] = await Promise.all([
  startCluster(
    {},
    { kind: 'ottla', settingsOf: (id) => ({ 'ottla.connect.port': `${ports[id - 1]}` }) },
  ),
  startPostgres(),
])
const pipeline = new Pipeline(postgres, folder)
const { insert, eachRowArrivesOnce } = pipeline

function untilReady(): Promise<true> {
  return until('all nodes answer', async () => {
    const answers = await Promise.allSettled(
      ports.map((port) => fetch(`http://127.0.0.1:${port}/connectors`)),
    )
    return answers.every((each) => each.status === 'fulfilled' && each.value.ok)
  })
}

/** Resolves to the node that runs the connector, and to the others, of which one answers. */
async function nodesOf(connector: string) {
  await untilReady()
  const { worker_id } = await pipeline.untilTask(connector, 'RUNNING')
  const owner = cluster.nodes.find(({ id }) => worker_id === `node-${id}`)
  if (owner === undefined) throw new Error(`${worker_id} is no node`)
  const others = cluster.nodes.filter((node) => node !== owner)
  pipeline.url = `http://127.0.0.1:${ports[(others[0]?.id ?? 0) - 1]}`
  return { owner: owner.process, others: others.map(({ process }) => process) }
}

print({ client: 'connectors in a cluster', version: postgresVersion })
try {
  await check('transactions', 'a table goes through a topic into files', async () => {
    await untilReady()
    pipeline.url = `http://127.0.0.1:${ports[0]}`
    await pipeline.create()
    await eachRowArrivesOnce()
  })

  await check('restart', 'another node takes the source over from one that is killed', async () => {
    const { owner } = await nodesOf('db')
    await insert()
    await owner.kill()
    await insert()
    await eachRowArrivesOnce()
    await owner.start()
    await insert()
    await eachRowArrivesOnce()
  })

  await check('restart', 'and the sink from one that hangs', async () => {
    const { owner } = await nodesOf('lake')
    await insert()
    owner.pause()
    await insert()
    await eachRowArrivesOnce().finally(() => owner.resume())
    await insert()
    await eachRowArrivesOnce()
  })

  if (outage !== undefined) {
    await check('restart', 'both go on by themselves after an outage', async () => {
      const { others } = await nodesOf('db')
      await Promise.all(others.map((node) => node.kill()))
      await insert()
      await setTimeout(1_000 * Number(outage))
      await Promise.all(others.map((node) => node.start()))
      await insert()
      await eachRowArrivesOnce()
    })
  }
} finally {
  for (const { id, process: node } of cluster.nodes) process.stdout.write(`${id}:\n${node.log()}\n`)
  await Promise.all([cluster.dispose(), postgres.dispose()])
  rmSync(folder, { recursive: true })
}

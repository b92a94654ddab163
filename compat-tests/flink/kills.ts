import { ok } from 'node:assert/strict'
import { jobProcessesOf } from '../../test/process-tree.ts'
import { SeededRandom } from '../../test/sim/seeded-random.ts'
import { check } from '../runner/check.ts'
import { type ServerCluster, startCluster } from '../servers/cluster.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'
import { ottla, saved } from './ottla-sql.ts'
import type { Payments } from './payments.ts'
import { scriptOf } from './queries.ts'
import { assertSameRows } from './rows.ts'
import { type TextRecord, Topics } from './topics.ts'
import { createTopics, type Expected, rowsUpTo } from './windows.ts'

const NAME = 'everything'
const PATIENCE_MS = 180_000

interface Description {
  readonly state: string
  readonly node: number | null
  readonly pid: number | null
  readonly counts: { readonly read: number }
}

/**
 * Keeps all queries in a cluster of three while their input arrives in parts. After each part the
 * worker is killed, or its node, or another one.
 */
export async function compareAfterKills(
  payments: Payments,
  expected: Expected,
  seed: number,
  kills: number,
) {
  const random = new SeededRandom(seed)
  const ports = await Promise.all([freePort(), freePort(), freePort()])
  const cluster = await startCluster(
    {},
    { kind: 'ottla', settingsOf: (id) => ({ 'ottla.sql.port': String(ports[id - 1]) }) },
  )
  const topics = await Topics.of(cluster.address)
  try {
    await createTopics(topics, ['killed'])
    await topics.send(payments.cards)
    const script = saved(NAME, scriptOf([...expected.keys()], 'killed', false))
    await ottla(cluster.address, 'query', 'create', NAME, '-f', script)
    const killed = new Set<number | null>()
    const first = random.below(3)
    for (let part = 0; part < kills; part++) {
      const partOf = (all: readonly TextRecord[]) =>
        all.slice(
          Math.floor((all.length * part) / kills),
          Math.floor((all.length * (part + 1)) / kills),
        )
      const records = [
        payments.single,
        payments.orderly,
        [...payments.early, ...payments.later],
      ].flatMap(partOf)
      const half = random.below(records.length)
      const before = await working(ports, (now) => !killed.has(now.pid))
      await topics.send(records.slice(0, half))
      await working(ports, (now) => half === 0 || now.counts.read > before.counts.read)
      // The kill falls anywhere in the transaction for the rest.
      const sent = topics.send(records.slice(half))
      await new Promise((resolve) => setTimeout(resolve, random.below(400)))
      // A description may be old, and only a child of a node is ours to end.
      const worker = await working(ports, ({ pid }) => workersOf(cluster).includes(pid ?? 0))
      const victim = (['worker', 'its node', 'another node'] as const)[(first + part) % 3]!
      if (victim !== 'another node') killed.add(worker.pid)
      await Promise.all([sent, kill(cluster, worker, victim, random)])
    }
    await topics.send([payments.lastCard])
    await check('restart', `workers were killed (seed ${seed})`, async () => ok(killed.size >= 2))
    for (const [query, flinks] of expected) {
      await check('restart', `${query.what}, after ${kills} kills (seed ${seed})`, async () => {
        assertSameRows(await rowsUpTo(topics, 'killed', query, 2), flinks)
      })
    }
  } finally {
    topics.close()
    await cluster.dispose()
  }
}

async function kill(
  cluster: ServerCluster,
  worker: Description,
  victim: string,
  random: SeededRandom,
) {
  if (victim === 'worker') {
    process.kill(worker.pid!, 'SIGKILL')
    return
  }
  const node = random.pick(
    cluster.nodes.filter(({ id }) => (id === worker.node) === (victim === 'its node')),
  )
  await node.process.kill()
  await node.process.start()
}

function workersOf({ nodes }: ServerCluster): number[] {
  return nodes.flatMap(({ process: { pid } }) => jobProcessesOf(pid))
}

/** Waits until the query runs, and its description satisfies `isWanted`. */
function working(ports: readonly number[], isWanted: (now: Description) => boolean) {
  let turn = 0
  const probe = async () => {
    const url = `http://127.0.0.1:${ports[turn++ % ports.length]}/queries/${NAME}`
    // A node that starts or has no leaders yet does not answer.
    const response = await fetch(url).catch(() => undefined)
    const now = (await response?.json()) as Description | undefined
    return now?.state === 'running' && now.pid !== null && isWanted(now) && now
  }
  return until('the query runs', probe, PATIENCE_MS)
}

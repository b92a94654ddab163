import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { until } from '../../../compat-tests/servers/until.ts'
import { groupBy } from '../../../src/base/group-by.ts'
import type { EmbeddedNode } from '../../../src/embed/contract.ts'
import { startCluster } from '../../../src/embed/start-cluster.ts'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { BrokerClient } from '../../broker-client.ts'
import { IS_WHOLE_MATRIX } from '../../file-faults.ts'
import { type Damage, damagesOf, FOLDER, imageOf } from './disk-faults.ts'
import { linesOf, logs, offsetAt, readAll } from './disk-reading.ts'
import {
  ask,
  type Expected,
  settingsFor,
  TOPIC_NAMES,
  TOPICS,
  type Topic,
  TRIMMED_TO,
  write,
} from './full-node.ts'

// The same faults on one of three replicas. Each round damages one file of every topic, or one of
// the log directory.

const folder = mkdtempSync(join(tmpdir(), 'ottla-damage-'))
const directory = join(folder, 'node-0')
const cluster = await startCluster({
  storage: { dir: folder },
  replicationFactor: 3,
  topics: Object.entries(TOPICS).map(([name, configs]) => ({ name, partitions: 1, configs })),
  properties: {
    ...settingsFor(folder),
    'replica.fetch.backoff.ms': 50,
    'replica.lag.time.max.ms': 1000,
  },
})
afterAll(async () => {
  await cluster.close()
  rmSync(folder, { recursive: true })
})
const [victim, other] = cluster.nodes as [EmbeddedNode, EmbeddedNode]

async function stoppedImage() {
  await victim.stop()
  const image = imageOf(directory)
  await victim.start()
  return image
}

const written = Object.fromEntries(TOPIC_NAMES.map((topic) => [topic, [] as Expected[]]))
const records = written as Record<Topic, Expected[]>
await write(cluster, records)
const earlier = await stoppedImage()
await write(cluster, records)
for (const topic of ['trimmed', 'tiered'] as const) {
  await ask(cluster, `topic trim ${topic} --partition 0 --before ${TRIMMED_TO}`)
  records[topic].splice(0, TRIMMED_TO)
}

/** Waits until the node is in sync and leads. */
function lead(node: EmbeddedNode, topic: Topic) {
  return until(`node ${node.id} as the leader of ${topic}`, () =>
    cluster.moveLeader(topic, 0, node, { timeoutMs: 2000 }).catch(() => undefined),
  )
}

/** A leader that meets damage hands over, and is then asked again. */
async function expectWhole(node: EmbeddedNode, topic: Topic): Promise<void> {
  const [host, port] = node.bootstrapServers.split(':')
  const client = await BrokerClient.connect(Number(port), host)
  try {
    for (const isCommitted of [false, true]) {
      await lead(node, topic)
      const startOffset = /trimmed|tiered/.test(topic) ? TRIMMED_TO : 0
      const regainLead = () => lead(node, topic)
      // Without the record of its start, a tiered log starts at 0 until it has read the manifest.
      if (topic === 'tiered') {
        await until(
          'the start',
          async () => (await offsetAt(client, topic, -2, regainLead)) === startOffset,
        )
      }
      const reading = await readAll(client, topic, isCommitted, regainLead)
      const last = records[topic].findLast(({ key }) => key === 'again')
      const isThere = (record: Expected) =>
        record.key !== 'again' ||
        record === last ||
        reading.records.some(({ offset }) => offset === record.offset)
      const expected = records[topic].filter(
        (each) => isThere(each) && !(isCommitted && each.isAborted),
      )
      expect({ ...reading, records: linesOf(reading.records) }, topic).toEqual({
        startOffset,
        endOffset: topic === 'transactional' ? 40 : 20,
        records: linesOf(expected),
        refused: [],
      })
    }
  } finally {
    client.close()
  }
}

function topicOf({ path }: Damage): Topic | undefined {
  return TOPIC_NAMES.find((topic) => path.startsWith(`/data/${topic}-0`))
}

/** Takes the next untried faults. The files change from round to round, as the node heals. */
function nextRound(tried: Set<string>, round: number): Damage[] {
  const nameOf = (damage: Damage) => {
    const { kind, fault } = damage
    const place = topicOf(damage) ?? ''
    if (IS_WHOLE_MATRIX) return `${place} ${kind} ${kind === '*.log' ? fault : fault.split(' ')[0]}`
    // The single node has shown that the other files cost no records.
    return kind === '*.log' || kind === FOLDER ? `${kind} ${fault}` : undefined
  }
  const all = damagesOf(imageOf(directory), earlier)
  const isNew = (damage: Damage) => !tried.has(nameOf(damage) ?? '') && nameOf(damage) !== undefined
  const chosen: Damage[] = []
  for (const own of groupBy(all.filter(topicOf), topicOf).values()) {
    const fresh = own.filter(isNew)
    const damage = fresh[(round * 31 + chosen.length * 17) % fresh.length]
    if (damage !== undefined) tried.add(nameOf(damage)!)
    if (damage !== undefined) chosen.push(damage)
  }
  const next = chosen.length === 0 ? all.find(isNew) : undefined
  if (next !== undefined) tried.add(nameOf(next)!)
  return next === undefined ? chosen : [next]
}

async function startVictim(damages: readonly Damage[]): Promise<void> {
  try {
    await victim.start()
  } catch (error) {
    // With the id of another node or cluster in it, the disk may be that of another node.
    if (!damages.some(({ kind }) => kind === 'meta.properties')) throw error
    expect(String(error)).toMatch(/belongs to/)
    rmSync(join(directory, 'meta.properties'))
    await victim.start()
  }
}

it.each(['led', 'followed'])(
  'a replica that %s heals itself, and the others lose nothing',
  { timeout: IS_WHOLE_MATRIX ? 3_600_000 : 300_000 },
  async (role) => {
    const tried = new Set<string>()
    for (let round = role.length; ; round++) {
      await Promise.all(TOPIC_NAMES.map((topic) => lead(victim, topic)))
      // If all go at once, the leader stays in office.
      const down = role === 'led' ? cluster.nodes : [victim]
      await Promise.all(down.map((node) => (role === 'led' ? node.kill() : node.stop())))
      const report = await logs(new MemoryDisk(imageOf(directory)), {
        name: 'logs verify',
        paths: ['/data'],
        deep: true,
      })
      expect(report.text, `after ${[...tried].slice(-7)}`).toContain('no records lost')
      const damages = nextRound(tried, round)
      for (const { path, content } of damages) {
        const file = join(directory, path.slice('/data'.length))
        if (content === undefined) rmSync(file, { recursive: true })
        else writeFileSync(file, content)
      }
      try {
        await Promise.all(
          down.map((node) => (node === victim ? startVictim(damages) : node.start())),
        )
        for (const node of [victim, other]) {
          await Promise.all(TOPIC_NAMES.map((topic) => expectWhole(node, topic)))
        }
      } catch (cause) {
        const names = damages.map(({ path, fault }) => `${path} ${fault}`)
        throw new Error(`${cause} after\n${names.join('\n')}`, { cause })
      }
      if (damages.length === 0) return
    }
  },
)

import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { until } from '../../../compat-tests/servers/until.ts'
import type { EmbeddedNode } from '../../../src/embed/contract/contract.ts'
import { startCluster } from '../../../src/embed/index.ts'
import type { DiskImage } from '../../../src/env/memory/disk-image.ts'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { BrokerClient } from '../../broker-client.ts'
import { IS_WHOLE_MATRIX } from '../../file-faults.ts'
import { type LogLine, recordingLogger } from '../../unit/recording-logger.ts'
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
const lines: LogLine[] = []
const cluster = await startCluster({
  logger: recordingLogger(lines, ['debug']),
  storage: { dir: folder },
  replicationFactor: 3,
  topics: Object.entries(TOPICS).map(([name, configs]) => ({ name, partitions: 1, configs })),
  properties: {
    ...settingsFor(folder),
    'replica.fetch.backoff.ms': 50,
    'replica.lag.time.max.ms': 1000,
    'ottla.log.scrub.bytes.per.second': 0,
    'ottla.log.scrub.interval.ms': 100,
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
function nextRound(image: DiskImage, tried: Set<string>, round: number): Damage[] {
  const nameOf = (damage: Damage) => {
    const { kind, fault } = damage
    const place = topicOf(damage) ?? ''
    if (IS_WHOLE_MATRIX) return `${place} ${kind} ${kind === '*.log' ? fault : fault.split(' ')[0]}`
    // The single node has shown that the other files cost no records.
    return kind === '*.log' || kind === FOLDER ? `${kind} ${fault}` : undefined
  }
  const all = damagesOf(image, earlier)
  const isNew = (damage: Damage) => !tried.has(nameOf(damage) ?? '') && nameOf(damage) !== undefined
  const chosen: Damage[] = []
  for (const own of Map.groupBy(all.filter(topicOf), topicOf).values()) {
    const fresh = own.filter(isNew)
    const damage = fresh[(round * 31 + chosen.length * 17) % fresh.length]
    if (damage !== undefined) tried.add(nameOf(damage)!)
    if (damage !== undefined) chosen.push(damage)
  }
  const next = chosen.length === 0 ? all.find(isNew) : undefined
  if (next !== undefined) tried.add(nameOf(next)!)
  return next === undefined ? chosen : [next]
}

const fileOf = (path: string) => join(directory, path.slice('/data'.length))

function apply(damages: readonly Damage[]): void {
  for (const { path, content } of damages) {
    const file = fileOf(path)
    if (content === undefined) rmSync(file, { recursive: true, force: true })
    else writeFileSync(file, content)
  }
}

function failureAfter(damages: readonly Damage[], cause: unknown): Error {
  const names = damages.map(({ path, fault }) => `${path} ${fault}`)
  return new Error(`${cause} after\n${names.join('\n')}`, { cause })
}

function verify() {
  return logs(new MemoryDisk(imageOf(directory)), {
    name: 'logs verify',
    paths: ['/data'],
    deep: true,
  })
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
      const report = await verify()
      expect(report.text, `after ${[...tried].slice(-7)}`).toMatch(/no records (known to be )?lost/)
      const damages = nextRound(imageOf(directory), tried, round)
      apply(damages)
      try {
        await Promise.all(
          down.map((node) => (node === victim ? startVictim(damages) : node.start())),
        )
        for (const node of [victim, other]) {
          await Promise.all(TOPIC_NAMES.map((topic) => expectWhole(node, topic)))
        }
      } catch (cause) {
        throw failureAfter(damages, cause)
      }
      if (damages.length === 0) return
    }
  },
)

/** Waits for two passes, since the first may have begun earlier. */
async function untilScrubbed(): Promise<void> {
  lines.length = 0
  const isOfPass = ({ fields, message }: LogLine) =>
    message === 'log directory scrubbed' && fields['directory'] === directory
  await until('the scrub', async () => lines.filter(isOfPass).length >= 2)
}

/** Leaves out the folders: without its folder, a log takes its whole directory offline. */
function nextRoundWhileRunning(image: DiskImage, tried: Set<string>, round: number): Damage[] {
  for (;;) {
    const damages = nextRound(image, tried, round)
    const ofFiles = damages.filter(({ kind }) => kind !== FOLDER)
    if (damages.length === 0 || ofFiles.length > 0) return ofFiles
  }
}

it.each([
  ['leads', 'a consumer'],
  ['follows', 'the scrub'],
])(
  'a running replica that %s heals what %s finds',
  { timeout: IS_WHOLE_MATRIX ? 3_600_000 : 300_000 },
  async (role) => {
    const tried = new Set<string>()
    // A listing of a running node would have files that are gone a moment later.
    let image = await stoppedImage()
    const setPace = (pace: number) =>
      ask(cluster, `config set ottla.log.scrub.bytes.per.second=${pace}`)
    for (let round = role.length; ; round++) {
      await Promise.all(TOPIC_NAMES.map((topic) => lead(role === 'leads' ? victim : other, topic)))
      const damages = nextRoundWhileRunning(image, tried, round)
      if (damages.length === 0) return
      // Compaction may have removed a file since the start.
      apply(damages.filter(({ path }) => existsSync(fileOf(path))))
      try {
        if (role === 'leads')
          await Promise.all(TOPIC_NAMES.map((topic) => expectWhole(victim, topic)))
        // A file that is gone stays open, so only the scrub misses it.
        await setPace(1e9)
        await untilScrubbed()
        await setPace(0)
        await Promise.all(TOPIC_NAMES.map((topic) => expectWhole(victim, topic)))
        await victim.stop()
        image = imageOf(directory)
        expect((await verify()).text).toMatch(/no records (known to be )?lost/)
        await startVictim(damages)
      } catch (cause) {
        throw failureAfter(damages, cause)
      }
    }
  },
)

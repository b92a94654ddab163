import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { afterAll, beforeEach, describe, expect, it } from 'vitest'
import { ErrorCode, errorName } from '#protocol'
import { CHECKPOINTS } from '../../../src/broker/log/checkpoints/checkpoints.ts'
import {
  formatOwnCheckpoint,
  OWN_CHECKPOINT,
  parseOwnCheckpoint,
} from '../../../src/broker/log/checkpoints/own-checkpoints.ts'
import { markCacheUntrusted } from '../../../src/broker/log/recovery/markers.ts'
import * as FILE_NAMES from '../../../src/broker/log/segments/file-names.ts'
import { readCommittedKey } from '../../../src/broker/replica/fetch/read-key.ts'
import { CLUSTER_METADATA_FOLDER } from '../../../src/config/internal-topics.ts'
import type { DiskImage } from '../../../src/env/memory/disk-image.ts'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { BrokerClient } from '../../broker-client.ts'
import { startTestBroker, type TestBroker } from '../../start-broker.ts'
import { tool } from '../../unit/cli/tools/tool-run.ts'
import { type LogLine, recordingLogger } from '../../unit/recording-logger.ts'
import {
  type Damage,
  damaged,
  damagesOf,
  FOLDER,
  imageOf,
  kindOf,
  sampleOf,
} from './disk-faults.ts'
import { append, linesOf, logs, patiently, readAll } from './disk-reading.ts'
import {
  type Expected,
  GROUP,
  makeFullNode,
  settingsFor,
  TOPIC_NAMES,
  type Topic,
  TRIMMED_TO,
} from './full-node.ts'

// Each fault of each kind of file, on a single node.

const folder = mkdtempSync(join(tmpdir(), 'ottla-damage-'))
afterAll(() => rmSync(folder, { recursive: true }))
const full = await makeFullNode(folder)

/** The files of a node, and what it had acknowledged. */
interface State {
  readonly name: string
  readonly image: DiskImage
  readonly earlier: DiskImage
  readonly bucket: string
  readonly records: Readonly<Record<Topic, readonly Expected[]>>
  readonly settings?: Readonly<Record<string, string>>
  /** A segment that it had lost before. */
  readonly lost?: string
}

interface Running {
  readonly broker: TestBroker
  readonly client: BrokerClient
  readonly errors: readonly LogLine[]
}

let runs = 0

/** Starts a node on the disk, with a copy of the bucket, and stops it cleanly after `work`. */
async function withNode<Result>(
  state: State,
  disk: MemoryDisk,
  work: (running: Running) => Promise<Result>,
  home = newHome(state),
): Promise<Result> {
  const errors: LogLine[] = []
  // Compaction would change what is expected.
  const own = { 'ottla.storage': 'disk', 'log.cleaner.backoff.ms': '3600000' }
  const settings = { ...settingsFor(home), ...own, ...state.settings }
  const broker = await startTestBroker(
    settings,
    recordingLogger(errors, ['error']),
    undefined,
    disk,
  )
  const client = await BrokerClient.connect(broker.port)
  try {
    return await work({ broker, client, errors })
  } finally {
    client.close()
    await broker.close()
  }
}

function newHome({ bucket }: State): string {
  const home = join(folder, `run-${runs++}`)
  // On a copy of its disk, a killed node would wait for its own lease to run out.
  const filter = (path: string) => !basename(path).startsWith('lease-')
  cpSync(bucket, join(home, 'bucket'), { recursive: true, filter })
  return home
}

// Removing the copies of all tests at the end can take over a minute.
beforeEach(() => {
  const first = runs
  return () => {
    for (let run = first; run < runs; run++) rmSync(join(folder, `run-${run}`), { recursive: true })
  }
})

function stateOf(name: 'stopped' | 'killed'): State {
  const [image, earlier] = [full, full.earlier].map((node) => imageOf(join(node[name], 'data')))
  const bucket = join(full[name], 'bucket')
  return { name, image: image!, earlier: earlier!, bucket, records: full.records }
}

const stopped = stateOf('stopped')

/** Killed with records above the recovery point, which the write-ahead log has too. */
async function busyState(): Promise<State> {
  const disk = new MemoryDisk(stopped.image)
  const plain = [...full.records.plain]
  const image = await withNode(stopped, disk, async ({ broker, client }) => {
    const { log } = broker.context.replicas.leaderOf('plain', 0)
    for (const key of ['a', 'b', 'c', 'd', 'e']) {
      // The first writes are synced in the segment, while the write-ahead log is being created.
      if (key === 'c') await log.checkpoints.makeRecoveryPointDurable(log.logEndOffset)
      const value = `busy ${'.'.repeat(220)}`
      plain.push({
        offset: await append(client, 'plain', key, value),
        key,
        value,
        isAborted: false,
      })
    }
    return disk.image()
  })
  const records = { ...full.records, plain }
  return { ...stopped, name: 'busy', image, earlier: stopped.image, records }
}

/** Has the files that only trouble and unusual settings leave. */
async function wornState(): Promise<State> {
  const settings = { 'log.dirs': '/data,/second', 'ottla.flush.policy': 'os' }
  const lost = '/data/plain-0/00000000000000000003.log'
  const state = { ...stopped, name: 'worn', settings, lost, earlier: stopped.image }
  const disk = new MemoryDisk(stopped.image)
  await disk.remove(lost)
  await withNode(state, disk, async () => undefined)
  // As a file, the marker is what a node without a write-ahead log leaves.
  await disk.remove('/data/.ottla-doubtful')
  markCacheUntrusted(disk, '/data')
  return { ...state, image: disk.image() }
}

function casesOf(state: State, isWanted: (damage: Damage) => boolean = () => true) {
  const damages = damagesOf(state.image, state.earlier).filter(isWanted)
  return damages.map((damage) => ({ state, ...damage }))
}

const killed = stateOf('killed')

/** Stopped without the syncs of its logs. The recovery has changed so many that the stop does that. */
async function unsyncedState(): Promise<State> {
  const disk = new MemoryDisk(killed.image)
  const plain = [...full.records.plain]
  await withNode(killed, disk, async ({ broker, client }) => {
    const { log } = broker.context.replicas.leaderOf('plain', 0)
    await log.tiering.seal()
    // The first is checkpointed, the second synced in its segment, and the third only logged.
    for (const key of ['a', 'b', 'c']) {
      const offset = await append(client, 'plain', key, key)
      plain.push({ offset, key, value: key, isAborted: false })
      if (key === 'a') await log.checkpoints.makeRecoveryPointDurable(log.logEndOffset)
      if (key === 'b') await log.flush()
    }
  })
  const records = { ...full.records, plain }
  return {
    ...killed,
    name: 'stopped without syncs',
    image: disk.image(),
    earlier: killed.image,
    records,
  }
}

/** A start after a crash treats only the end of a log differently. */
const isAtEnd = ({ path, kind }: Damage) =>
  ![...killed.image.keys()].some(
    (other) => dirname(other) === dirname(path) && kindOf(other) === kind && other > path,
  )
const usual = [...casesOf(stopped), ...casesOf(killed, isAtEnd)]
const cases = [
  ...usual,
  ...casesOf(await busyState(), ({ path }) => /^\/data\/(plain-0|[^/]+$)/.test(path)),
  ...casesOf(
    await unsyncedState(),
    (damage) => isAtEnd(damage) && /^\/data\/(plain-0|transactional-0|[^/]+$)/.test(damage.path),
  ),
  ...casesOf(await wornState(), ({ kind }) => usual.every((other) => other.kind !== kind)),
]

/** Kinds that no stopped or killed node has here. */
const PASSING = {
  '*.deleted': 'is removed by the next start',
  '*.cleaned': 'is removed by the next start',
  '*.part.tmp': 'is removed by the next start; test/unit/broker/log/healing-crash.test.ts',
  '.ottla-ballast': 'is never read',
  '.ottla-ballast-N': 'is empty',
  '.ottla-probe': 'is never read',
  '.ottla-lost': 'is empty; test/unit/broker/log/damaged-wal.test.ts',
  '*.wal.damaged-N': 'is never read',
  '*.wal.cut-N': 'is never read',
  '*.log.cut-N': 'is never read',
  'ottla-a.revoked': 'exists after a truncation; test/unit/broker/log/revocations.test.ts',
  'ottla-b.revoked': 'is its second copy; the same test',
  '*.swap': 'exists during a swap; test/unit/broker/log/crash.test.ts',
  '*.start': 'is empty, and exists while a disk is full; test/unit/broker/log/absence.test.ts',
  '*.remote-start':
    'is never read, and follows a full disk; test/unit/broker/tiered/full-disk.test.ts',
  'leader-epoch-ids': 'exists only in a cluster; test/unit/broker/log/epoch-ids.test.ts',
  'unreported-commits': 'exists only in a cluster; test/sim/lost-disks.test.ts',
  'bootstrap.ottla': 'is only read before there are records',
}

it('damages every kind of file that the code and the manual name', () => {
  const page = readFileSync(new URL('../../../docs/internals/storage.md', import.meta.url), 'utf8')
  const cells = page.split('\n## ')[1]?.match(/^\| `.*?` \|/gm) ?? []
  const documented = cells.flatMap((cell) => cell.match(/(?<=`)[^`, ]+(?=`)/g) ?? [])
  const named = Object.values(FILE_NAMES)
    .flat()
    .filter((name) => typeof name === 'string')
    .filter((name) => !documented.includes(name))
  const known = [...documented, ...named.map((name) => name.replace(/^\./, '*.')), ...CHECKPOINTS]
  const found = new Set(cases.map(({ kind }) => kind))
  const isFile = (name: string) => !name.endsWith('/') && !(name in PASSING)
  expect(known.filter((name) => isFile(name) && !found.has(name))).toEqual([])
  const isOfLogs = (kind: string) => kind !== FOLDER && !kind.startsWith(CLUSTER_METADATA_FOLDER)
  expect([...found].filter((kind) => isOfLogs(kind) && !documented.includes(kind))).toEqual([])
})

/** Returns the offsets of the topic that may be lost with these files. */
function mayBeLost(state: State, topic: Topic, paths: readonly (string | undefined)[]) {
  const own = `/data/${topic}-0`
  const isSegment = (path: string) => dirname(path) === own && path.endsWith('.log')
  const baseOf = (path: string) => Number.parseInt(basename(path), 10)
  const bases = [...state.image.keys()].filter(isSegment).map(baseOf)
  const isIn = (offset: number, path = '') => {
    const from = path === own ? 0 : isSegment(path) ? baseOf(path) : Infinity
    const to = path === own ? Infinity : Math.min(...bases.filter((base) => base > from))
    return from <= offset && offset < to
  }
  // The bucket has all but the active segment.
  const from = topic === 'tiered' || topic === 'uploaded' ? Math.max(...bases) : 0
  return (offset: number) => offset >= from && paths.some((path) => isIn(offset, path))
}

/** As the manual says, for a transaction whose marker was given up. */
async function abortHanging({ context, host, port }: TestBroker): Promise<void> {
  const { lastStableOffset, log } = context.replicas.leaderOf('transactional', 0)
  if (log.lastStableOffset(log.logEndOffset) === log.logEndOffset) return
  const line = `abort --topic transactional --partition 0 --start-offset ${lastStableOffset}`
  const words = ['kafka-transactions', '--bootstrap-server', `${host}:${port}`, ...line.split(' ')]
  expect(await tool(words)).toMatchObject({ code: 0 })
}

/** Resolves to the records that are refused, as `TOPIC OFFSET`. */
async function expectServed(
  state: State,
  path: string,
  { broker, client, errors }: Running,
  isRepaired = false,
): Promise<string[]> {
  const lost: string[] = []
  // Without the record of its start, a tiered log starts at 0 until it has read the manifest.
  const tieredStart = () => broker.context.replicas.leaderOf('tiered', 0).log.logStartOffset
  await expect.poll(tieredStart, { interval: 5 }).toBe(TRIMMED_TO)
  if (isRepaired) await abortHanging(broker)
  for (const topic of TOPIC_NAMES) {
    const expected = state.records[topic]
    const isLosable = mayBeLost(state, topic, [path, state.lost])
    for (const isCommitted of [false, true]) {
      const { startOffset, endOffset, records, refused } = await readAll(client, topic, isCommitted)
      expect(startOffset, topic).toBe(/trimmed|tiered/.test(topic) ? TRIMMED_TO : 0)
      expect(endOffset, topic).toBeGreaterThan(expected.at(-1)!.offset)
      if (isRepaired) expect(refused, topic).toEqual([])
      const isGivenUp = (offset: number) =>
        isRepaired && isLosable(offset) && !records.some((each) => each.offset === offset)
      const served = expected.filter(
        ({ offset, isAborted }) =>
          !(isCommitted && isAborted) && !refused.includes(offset) && !isGivenUp(offset),
      )
      const old = records.filter(({ key }) => String(key) !== 'new')
      expect(linesOf(old), `${topic}, committed: ${isCommitted}`).toEqual(linesOf(served))
      // A lost marker holds up all that follows.
      if (isCommitted && refused.length > 0)
        expect(isLosable(refused[0]!) || isLosable(refused[0]! + 1), topic).toBe(true)
      if (isCommitted) continue
      expect(
        refused.filter((offset) => !isLosable(offset)),
        topic,
      ).toEqual([])
      if (refused.length > 0) expect(JSON.stringify(errors)).toContain(`${topic}-0`)
      const ofRecords = refused.filter((offset) => expected.some((each) => each.offset === offset))
      lost.push(...ofRecords.map((offset) => `${topic} ${offset}`))
    }
    expect(await append(client, topic, 'new', 'new')).toBeGreaterThan(expected.at(-1)!.offset)
  }
  return lost
}

async function expectRest({ broker, client }: Running, state: State, lost: readonly string[]) {
  const committed = await patiently('the offset of the group', async () => {
    const topics = [{ name: 'plain', partitionIndexes: [0] }]
    const response = await client.send('OffsetFetch', 7, { groupId: GROUP, topics })
    const { errorCode } = response
    if (errorCode !== ErrorCode.NONE) return errorName(errorCode)
    return response.topics[0]!.partitions[0]!.committedOffset
  })
  expect(committed).toBe(15)
  if (lost.some((record) => record.startsWith('keyed'))) return
  const partition = broker.context.replicas.leaderOf('keyed', 0)
  for (const { key, offset } of state.records.keyed) {
    const query = { key: Buffer.from(key), maxRecords: 1, maxBytes: 1 }
    const read = () =>
      readCommittedKey(partition, query).then(({ records }) => records[0]?.offset, String)
    await expect.poll(read, { interval: 5 }).toBe(offset)
  }
}

/** Returns the offsets that the report names as lost, as `TOPIC OFFSET`. */
function namedIn(report: string): string[] {
  const named: string[] = []
  let topic = ''
  for (const line of report.split('\n')) {
    topic = /^\/data\/(.+)-0$/.exec(line)?.[1] ?? topic
    const [, from, to = from] = /LOST .*?: offsets? (\d+)(?: to (\d+))?/.exec(line) ?? []
    for (let offset = Number(from); offset <= Number(to); offset++) named.push(`${topic} ${offset}`)
  }
  return named
}

const verify = (disk: MemoryDisk) =>
  logs(disk, { name: 'logs verify', paths: ['/data'], deep: true })

async function expectRepaired(state: State, path: string, disk: MemoryDisk, home?: string) {
  const repair = await logs(disk, { name: 'logs repair', paths: ['/data'], giveUpDamaged: true })
  expect(repair.code, repair.text).toBe(0)
  // A start sets a damaged write-ahead log aside.
  await withNode(state, disk, (running) => expectServed(state, path, running, true), home)
  const { code, text } = await verify(disk)
  expect(code, text).toBe(0)
}

it('names and repairs epochs of the metadata that begin after its log', async () => {
  const path = `/data/${CLUSTER_METADATA_FOLDER}/${FILE_NAMES.LEADER_EPOCH_CHECKPOINT}`
  const late = String(stopped.image.get(path)).replace(/ \d+/g, (start) => ` ${Number(start) + 1}`)
  const [checked, disk] = [new MemoryDisk(stopped.image), new MemoryDisk(stopped.image)]
  for (const each of [checked, disk]) await each.replaceWhole(path, Buffer.from(late))
  await withNode(stopped, checked, (running) => expectServed(stopped, path, running, true))
  // Before format 16, the checkpoint has no checksum of the epochs.
  const own = `/data/${CLUSTER_METADATA_FOLDER}/${OWN_CHECKPOINT}`
  await disk.replaceWhole(own, formatOwnCheckpoint(parseOwnCheckpoint(disk.readWhole(own))!))
  await expect(withNode(stopped, disk, async () => undefined)).rejects.toThrow('has no epoch')
  expect(await verify(disk)).toMatchObject({ code: 1, text: expect.stringContaining('no epoch') })
  await expectRepaired(stopped, path, disk)
})

/** This segment has batches on both sides of each offset that a stop without syncs records. */
const isOfUnsyncedEnd = ({ state, path }: (typeof cases)[number]) =>
  state.name === 'stopped without syncs' && /plain-0.*\.log$/.test(path) && !killed.image.has(path)

describe.each([...new Set(cases.map(({ state }) => state))])('a node that was $name', (state) => {
  const sample = new Set([...sampleOf(cases), ...cases.filter(isOfUnsyncedEnd)])
  const own = [...sample].filter((damage) => damage.state === state)
  for (const damage of own) {
    const { path, fault } = damage
    it(`${path} ${fault}`, async () => {
      const disk = new MemoryDisk(damaged(state.image, damage))
      const before = disk.image()
      const report = await verify(disk)
      const home = newHome(state)
      let hasStarted = false
      const run = async (running: Running) => {
        hasStarted = true
        const lost = await expectServed(state, path, running)
        await expectRest(running, state, lost)
        return lost
      }
      const lost = await withNode(state, disk, run, home).catch((error: Error) => {
        const isEssential =
          path.includes(CLUSTER_METADATA_FOLDER) || path.endsWith('meta.properties')
        if (hasStarted || !isEssential) throw error
        expect(error.message).toMatch(/__cluster_metadata-0|meta\.properties|belongs to/)
        if (path.includes(CLUSTER_METADATA_FOLDER)) expect(report.code, report.text).toBe(1)
        return undefined
      })
      const after = disk.image()
      const isKept = (name: string) =>
        name.endsWith('.log') && !/tiered|uploaded|__cluster/.test(name)
      for (const [name, bytes] of [...before].filter(([name]) => isKept(name) && name !== path)) {
        expect(after.get(name)?.subarray(0, bytes.length).equals(bytes), name).toBe(true)
      }
      if (lost === undefined || path.includes(CLUSTER_METADATA_FOLDER)) {
        const command = { name: 'logs repair', paths: ['/data'], giveUpDamaged: true } as const
        // Only the operator knows whose directory it is.
        if (path.endsWith('meta.properties')) expect((await logs(disk, command)).code).toBe(1)
        else await expectRepaired(state, path, lost === undefined ? disk : new MemoryDisk(before))
        return
      }

      // It reads no bucket. A record before a wrong offset may be refused in place of that one.
      const named = namedIn(report.text)
      if (lost.length > 0)
        expect(named, report.text).toEqual(expect.arrayContaining([expect.toBeOneOf(lost)]))
      if (!/tiered|uploaded/.test(path)) {
        const isRecord = (line: string) =>
          TOPIC_NAMES.some((topic) =>
            state.records[topic].some(({ offset }) => line === `${topic} ${offset}`),
          )
        expect(lost, report.text).toEqual(expect.arrayContaining(named.filter(isRecord)))
      }
      const isFaulty = named.length > 0 || /to rebuild|write-ahead log is damaged/.test(report.text)
      expect(report.code, report.text).toBe(isFaulty ? 1 : 0)
      if (!isFaulty) return

      // The way out, before and after the node has run with the damage.
      if (!/tiered|uploaded/.test(path)) await expectRepaired(state, path, new MemoryDisk(before))
      await expectRepaired(state, path, disk, home)
    })
  }
})

describe('a node that is running', () => {
  // A running node does not read its other files. For the metadata log, see metadata-damage.test.ts.
  const isOfTopic = ({ path, kind }: Damage) =>
    kind !== FOLDER && TOPIC_NAMES.some((topic) => path.startsWith(`/data/${topic}-0`))
  for (const { path, fault, content } of sampleOf(casesOf(stopped, isOfTopic))) {
    it(`${path} ${fault}`, async () => {
      const disk = new MemoryDisk(stopped.image)
      await withNode(stopped, disk, async (running) => {
        // The node has read each batch, and has each file open.
        for (const topic of TOPIC_NAMES) await readAll(running.client, topic, true)
        if (content === undefined) await disk.remove(path)
        else {
          const file = disk.open(path, 'create')
          file.truncate(0)
          file.writeSync(content, 0)
          file.close()
        }
        await expectRest(running, stopped, await expectServed(stopped, path, running))
      })
    })
  }
})

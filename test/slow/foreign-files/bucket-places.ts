import { randomUUID } from 'node:crypto'
import { cpSync, readdirSync, readFileSync, rmSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished } from 'vitest'
import { type EmbeddedBroker, startBroker } from '../../../src/embed/index.ts'
import type { SinkContext } from '../../../src/services/connect/plugins/task.ts'
import { S3Server } from '../../s3-server.ts'
import { tool } from '../../unit/cli/tools/tool-run.ts'
import { type LogLine, recordingLogger } from '../../unit/recording-logger.ts'
import {
  connectorInMemory,
  JSON_LINES,
  recordAt,
  WITH_TOMBSTONES,
  writeAll,
} from '../../unit/services/connect/files/sink-in-test.ts'
import type { Place, Plant } from './disk-places.ts'

type Files = Record<string, string>

interface Bucket {
  readonly keys: () => string[]
  readonly copy: (from: string, to: string) => void
  readonly plant: Plant
}

const SAMPLE = fileURLToPath(new URL('../../unit/broker/backup/format-1', import.meta.url))
const TEXT = 'This text belongs to the user, and is longer than the header of a record batch.\n'
const OFFSET = '0'.repeat(20)
const LAKE_FILE = 'topics/orders/partition=0/orders+0+0000000000'
const DRAFTS = ['old', 'lock-old', randomUUID()].map((name) => `.ottla-unfinished-${name}`)
const IN_CLUSTER = [
  ...['probe-1', 'probe-restore', 'owner.bak', 'lease-7', `${'A'.repeat(22)}/0/manifest`],
  ...['backup/2024/notes.txt', 'backup/0/metadata.bak', 'backup/0/logs/notes.txt'],
]
const IN_TOPIC = [
  ...['notes.txt', '7/manifest', '0/manifest.bak', '0/stray-manifest-notes', '0/old/manifest'],
  ...['log', 'index', 'page', 'log.bak'].map((end) => `0/${OFFSET}-0-0123456789abcdef.${end}`),
  `0/${OFFSET}.log`,
]

const files = (prefix: string, names: readonly string[]): Files =>
  Object.fromEntries(names.map((name) => [prefix + name, TEXT]))

function keysIn(folder: string): string[] {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true })
  const paths = entries.filter((it) => it.isFile()).map((it) => join(it.parentPath, it.name))
  return paths.map((path) => path.slice(folder.length + 1))
}

/** Starts the cluster `prod`, with the tiered topic `t` and a topic that is in the backup. */
async function start(url: string, properties: Files = {}) {
  const log: LogLine[] = []
  const broker = await startBroker({
    logger: recordingLogger(log, ['warn', 'error']),
    topics: [
      { name: 't', partitions: 1, configs: { 'remote.storage.enable': true, 'retention.ms': -1 } },
      { name: '_ottla_kept', partitions: 1, configs: { 'cleanup.policy': 'compact' } },
    ],
    properties: {
      'ottla.cluster.id': 'prod',
      'ottla.remote.storage.url': url,
      'remote.log.manager.task.interval.ms': 10,
      'ottla.remote.backup.interval.ms': 100,
      ...properties,
    },
  })
  onTestFinished(() => broker.close())
  return { broker, said: () => JSON.stringify(log) }
}

/** Lets the broker upload, sweep an orphan, and delete the objects of both topics. */
async function tierAndDelete(broker: EmbeddedBroker, { keys, copy, plant }: Bucket): Promise<void> {
  const afterADay = () => broker.clock.advance('1d').then(keys)
  const find = (pattern: RegExp) => keys().find((key) => pattern.test(key)) ?? ''
  await broker.produce('t', ['a'])
  await broker.produce('_ottla_kept', [{ key: 'k', value: 'v' }])
  await expect.poll(afterADay).toContainEqual(expect.stringMatching(/\.index$/))
  await expect.poll(keys).toContainEqual(expect.stringMatching(/\/logs\/.{22}\/0$/))
  const [index, backedUp] = [find(/\.index$/), find(/\/logs\/.{22}\/0$/)]
  const topic = `prod/${index.split('/')[1]}/`
  const orphan = `${topic}0/${OFFSET}-0-${'f'.repeat(16)}.index`
  plant({ ...files(topic, IN_TOPIC), [`${backedUp}7`]: TEXT })
  copy(index, orphan)
  await expect.poll(afterADay).not.toContain(orphan)

  plant(files(topic, ['0/stray-manifest-0']))
  const words = ['topic', 'delete', 't', '_ottla_kept', '-b', broker.bootstrapServers]
  expect(await tool(words)).toMatchObject({ code: 0 })
  const left = () => keys().filter((key) => key.startsWith(topic))
  await expect.poll(left).toHaveLength(IN_TOPIC.length + 1)
  await expect.poll(keys).not.toContain(backedUp)
  await broker.close()
}

const restore = (folder: string) =>
  tool(['restore', `file:${folder}`, '--data-dir', join(folder, 'data'), '--skip-damaged'])

/** Writes one record. `onPlan` is called when its files are planned, and not yet uploaded. */
function writeLake(folder: string, state: SinkContext['state'], onPlan: () => void = () => {}) {
  const config = { 'store.url': `file:${folder}`, ...JSON_LINES, ...WITH_TOMBSTONES }
  const record = recordAt(0, '1')
  const write: typeof state.write = (entries) => state.write(entries).then(onPlan)
  return writeAll(config, [{ ...record, key: record.value }], { state: { ...state, write } })
}

export const BUCKET_PLACES: readonly Place[] = [
  {
    name: 'a bucket in a folder',
    foreign: files('prod/', [...IN_CLUSTER, ...DRAFTS.map((name) => `${name}/notes.txt`)]),
    async run(folder, plant) {
      plant()
      for (const name of DRAFTS) utimesSync(join(folder, 'prod', name), 1, 1)
      const { broker } = await start(`file:${folder}`)
      const copy = (from: string, to: string) => cpSync(join(folder, from), join(folder, to))
      await tierAndDelete(broker, { keys: () => keysIn(folder), copy, plant })
    },
  },
  {
    name: 'a bucket in S3',
    foreign: {},
    async run(_folder, plantOnDisk) {
      // The objects of this store are in memory, so they are planted and compared here.
      plantOnDisk()
      const { objects, endpoint } = await S3Server.start()
      const planted: string[] = []
      const plant: Plant = (more = {}) => {
        for (const key of Object.keys(more)) objects.set(key, Buffer.from(TEXT))
        planted.push(...Object.keys(more))
      }
      plant(files('prod/', IN_CLUSTER))
      const { broker } = await start('s3://bucket', {
        'ottla.remote.storage.endpoint': endpoint,
        'ottla.remote.storage.access.key.id': 'key',
        'ottla.remote.storage.secret.access.key': 's3cret',
      })
      const copy = (from: string, to: string) => void objects.set(to, objects.get(from)!)
      await tierAndDelete(broker, { keys: () => [...objects.keys()], copy, plant })
      expect(planted.filter((key) => String(objects.get(key)) !== TEXT)).toEqual([])
    },
  },
  ...['owner', 'lease-0', 'backup/0/metadata', '.ottla-unfinished-lock-owner/notes.txt'].map(
    (name): Place => ({
      name: `a bucket that has a foreign ${name}`,
      foreign: files('prod/', [name]),
      async run(folder, plant) {
        plant()
        const { broker, said } = await start(`file:${folder}`)
        await expect.poll(said).toMatch(new RegExp(`${name}[^"]* was not written by Ottla`))
        await broker.close()
      },
    }),
  ),
  {
    name: 'a bucket that has a foreign manifest',
    foreign: {},
    async run(folder, plant) {
      const { broker, said } = await start(`file:${folder}`)
      const manifest = () => keysIn(folder).find((key) => key.endsWith('/manifest'))
      await expect.poll(manifest).toBeDefined()
      plant({ [manifest()!.replace('/0/', '/1/')]: TEXT })
      await tool(['topic', 'alter', 't', '--partitions', '2', '-b', broker.bootstrapServers])
      await expect.poll(said).toMatch(/manifest in [^"]* was not written by Ottla/)
      await broker.close()
    },
  },
  {
    name: 'the bucket of a restore',
    foreign: files('sample/', [...IN_CLUSTER, 'backup/1/metadata.bak']),
    async run(folder, plant) {
      cpSync(SAMPLE, folder, { recursive: true })
      const manifest = keysIn(folder).find((key) => key.endsWith('/manifest'))!
      plant(files(manifest.replace('0/manifest', ''), [...IN_TOPIC, '0/stray-manifest-0']))
      // The restore then sets the manifest aside, since it lists a segment that is missing.
      rmSync(join(folder, keysIn(folder).find((key) => /0{19}1-.*\.log$/.test(key))!))
      const before = readFileSync(join(folder, manifest))
      expect(await restore(folder)).toMatchObject({ code: 0 })
      const setAside = manifest.replace('manifest', 'stray-manifest-0-1')
      expect(readFileSync(join(folder, setAside))).toEqual(before)
    },
  },
  {
    name: 'the bucket of a restore that has a foreign owner',
    foreign: files('sample/', ['owner']),
    async run(folder, plant) {
      cpSync(SAMPLE, folder, { recursive: true })
      plant()
      expect((await restore(folder)).stderr).toContain('was not written by Ottla')
    },
  },
  {
    name: 'a lake',
    foreign: files(LAKE_FILE, ['.json']),
    async run(folder, plant) {
      plant()
      await expect(writeLake(folder, connectorInMemory().state)).rejects.toThrow('topics.dir')
    },
  },
  {
    name: 'a lake in which a planned name is taken',
    foreign: files(LAKE_FILE, ['.keys.json']),
    async run(folder, plant) {
      const { state } = connectorInMemory()
      await expect(writeLake(folder, state, () => plant())).rejects.toThrow('topics.dir')
      // A restart must not take the foreign file for the planned one, and skip its records.
      await expect(writeLake(folder, state)).rejects.toThrow('topics.dir')
    },
  },
]

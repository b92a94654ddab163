import fs from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished } from 'vitest'
import { resetLog } from '../../../src/broker/log/deletion/reset-log.ts'
import { beginDirectory, fillDirectory } from '../../../src/cli/new-directory.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { NodeDisk } from '../../../src/env/node/disk/disk.ts'
import { selfSigned } from '../../../src/security/self-signed.ts'
import { HOST } from '../../host.ts'
import { OttlaProcess } from '../../unit/cli/process.ts'
import { tool } from '../../unit/cli/tools/tool-run.ts'

/** Creates the user's files, and further ones whose paths are known only now. */
export type Plant = (more?: Record<string, string>) => void

export interface Place {
  readonly name: string
  /** The content of the user's files, by their paths in a new folder. */
  readonly foreign: Record<string, string>
  /** Calls `plant` when these files shall appear, and asserts what Ottla does or says. */
  readonly run: (folder: string, plant: Plant) => Promise<void>
}

const SEGMENT = '00000000000000000000.log'
const UNIQUE = '0a'.repeat(16)
const OF_ANOTHER_TOPIC = 'version: 0\ntopic_id: AAAAAAAAQACAAAAAAAAAAA'
const SERVE = ['serve', '--host', HOST, '--port', '0']
const CLUSTER = ['cluster', '--nodes', '1', '--in-process', '--host', HOST, '--base-port', '0']

function filesIn(folder: string, ...paths: string[]): Record<string, string> {
  return Object.fromEntries(paths.map((path) => [`${folder}/${path}`, `the user's ${path}`]))
}

/** What a user may keep in the folder of a partition. */
const BESIDE_A_LOG = [
  ...['tmp', 'log', 'deleted', 'swap', 'cleaned', 'index', 'snapshot'].map((end) => `my.${end}`),
  `${SEGMENT}.bak`,
  'damaged.txt',
  'old.tmp/report.csv',
]

/** What a user may keep in a data directory. */
const BESIDE_PARTITIONS = [
  ...['.gitkeep', '.lock', '.lock.mine', 'my.tmp', 'my.wal', SEGMENT, 'lost+found/12'],
  ...['2026-01/draft.tmp', '2026-1/draft.tmp', 'x-0.abc-delete/a.log', `x-0.a-future/${SEGMENT}`],
  ...[`x-0.${UNIQUE}-delete/a.csv`, `x-0.${UNIQUE}-future/a.csv`, `x-0.${UNIQUE}-stray/a.csv`],
  ...[`backup-1/${SEGMENT}`, 'backup-1/00000000000000000007.index', 'backup-1/partition.metadata'],
  ...['backup-2/partition.metadata/a.csv', `to.abc-delete/${SEGMENT}`],
]

type Broker = Awaited<ReturnType<typeof startBroker>>

/** Runs a broker on `folder`/data. */
async function withBroker(folder: string, use: (broker: Broker) => Promise<unknown>) {
  const broker = await startBroker({
    storage: { dir: `${folder}/data` },
    properties: { 'log.segment.delete.delay.ms': '0' },
  })
  await use(broker).finally(() => broker.close())
}

async function valuesOf(broker: Broker, topic: string) {
  return (await broker.records(topic)).map((record) => record.text())
}

async function fill(broker: Broker, topic: string, partitions = 1): Promise<void> {
  await broker.createTopics([{ name: topic, partitions }])
  await broker.produce(topic, [{ value: 'a', partition: partitions - 1 }])
}

function ottla(folder: string, ...argv: string[]): OttlaProcess {
  const child = new OttlaProcess(argv, folder)
  onTestFinished(() => void child.process.kill('SIGKILL'))
  return child
}

async function stop(child: OttlaProcess): Promise<void> {
  child.process.kill('SIGTERM')
  expect((await child.end()).code).toBe(0)
}

/** A command that must refuse to run beside these files, and name `option`. */
function refusal(name: string, foreign: Place['foreign'], argv: string[], option: string): Place {
  const run: Place['run'] = async (folder, plant) => {
    plant()
    const { code, stderr } = await ottla(folder, ...argv).end()
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining(option) })
  }
  return { name, foreign, run }
}

function fixture(path: string): string {
  return fileURLToPath(new URL(`../../${path}`, import.meta.url))
}

function importFrom(folder: string) {
  const stored = fs.readFileSync(fixture('golden/stored/kafka-directory.json'), 'utf8')
  for (const [name, content] of Object.entries<string>(JSON.parse(stored))) {
    fs.mkdirSync(dirname(`${folder}/kafka/${name}`), { recursive: true })
    fs.writeFileSync(`${folder}/kafka/${name}`, Buffer.from(content, 'hex'))
  }
  return tool(['import', `${folder}/kafka`, '--data-dir', `${folder}/data`])
}

function restoreFrom(folder: string) {
  fs.cpSync(fixture('unit/broker/backup/format-1'), `${folder}/bucket`, { recursive: true })
  return tool(['restore', `file:${folder}/bucket`, '--data-dir', `${folder}/data`])
}

export const DISK_PLACES: readonly Place[] = [
  {
    name: 'a new data directory',
    foreign: filesIn('data', ...BESIDE_PARTITIONS),
    async run(folder, plant) {
      plant()
      fs.mkdirSync(`${folder}/data/uploads-1`)
      fs.symlinkSync('2026-01', `${folder}/data/latest-1`)
      fs.symlinkSync('circle-1', `${folder}/data/circle-1`)
      await withBroker(folder, (broker) => fill(broker, 't'))
      await withBroker(folder, async (broker) => expect(await valuesOf(broker, 't')).toEqual(['a']))
      const expected = ['uploads-1', 'latest-1', 'circle-1']
      expect(fs.readdirSync(`${folder}/data`)).toEqual(expect.arrayContaining(expected))
    },
  },
  {
    name: 'a data directory in use, whose own leftovers are removed',
    foreign: {
      ...filesIn('data', ...BESIDE_PARTITIONS),
      ...filesIn('data/t-0', ...BESIDE_A_LOG),
      ...filesIn('data/__cluster_metadata-0', ...BESIDE_A_LOG),
    },
    async run(folder, plant) {
      await withBroker(folder, (broker) => fill(broker, 't'))
      plant()
      const leftOvers = [
        ...['1.deleted', 'cleaned', '12.tmp'].map((end) => `t-0/${SEGMENT}.${end}`),
        ...['delete', 'future'].map((end) => `gone-0.${UNIQUE}-${end}`),
      ].map((name) => `${folder}/data/${name}`)
      for (const path of leftOvers) {
        if (path.includes('gone')) fs.mkdirSync(path)
        fs.writeFileSync(path.includes('gone') ? `${path}/${SEGMENT}` : path, 'x')
      }
      fs.rmSync(`${folder}/data/.kafka_cleanshutdown`)
      await withBroker(folder, async (broker) => {
        expect(await valuesOf(broker, 't')).toEqual(['a'])
        await expect.poll(() => leftOvers.filter((path) => fs.existsSync(path))).toEqual([])
      })
    },
  },
  {
    name: 'the folders of topics that are created and deleted',
    foreign: {
      ...filesIn('data/t-0', ...BESIDE_A_LOG),
      ...filesIn('data', '2026-1/draft.tmp', '2026-01/draft.tmp'),
    },
    async run(folder, plant) {
      await withBroker(folder, async (broker) => {
        await fill(broker, 't')
        plant()
        await fill(broker, '2026', 2)
      })
      await withBroker(folder, async (broker) => {
        expect(await valuesOf(broker, '2026')).toEqual(['a'])
        for (const topic of ['t', '2026']) {
          await tool(['topic', 'delete', topic, '-b', broker.bootstrapServers])
        }
        const left = () =>
          fs
            .readdirSync(`${folder}/data`, { recursive: true, encoding: 'utf8' })
            .filter((path) => /^(t|2026)-.*(-delete|metadata|\d\.log)$/.test(path))
        await expect.poll(left).toEqual([])
      })
      await withBroker(folder, async (broker) => {
        await fill(broker, 't')
        expect(await valuesOf(broker, 't')).toEqual(['a'])
      })
    },
  },
  {
    name: 'the folder of a stray partition, and a copy of a partition',
    foreign: filesIn('data/stray-0', ...BESIDE_A_LOG),
    async run(folder, plant) {
      await withBroker(folder, (broker) => fill(broker, 't'))
      for (const copy of ['stray-0', 'backup-1']) {
        fs.cpSync(`${folder}/data/t-0`, `${folder}/data/${copy}`, { recursive: true })
      }
      fs.writeFileSync(`${folder}/data/stray-0/partition.metadata`, OF_ANOTHER_TOPIC)
      plant()
      await withBroker(folder, async () => undefined)
      const [stray] = fs.readdirSync(`${folder}/data`).filter((name) => name.endsWith('-stray'))
      expect(fs.readdirSync(`${folder}/data/${stray}`)).toContain(SEGMENT)
      expect(fs.readdirSync(`${folder}/data/backup-1`)).toContain(SEGMENT)
    },
  },
  {
    name: 'files in the way of a new partition',
    foreign: filesIn('.', `data/t-0/${SEGMENT}`, 'data/t-1', 'data/t-2/partition.metadata', 'my/a'),
    async run(folder, plant) {
      plant()
      fs.symlinkSync('../my', `${folder}/data/t-3`)
      const broker = ottla(folder, ...SERVE)
      const [address = ''] = (await broker.ready()).addresses
      await tool(['topic', 'create', 't', '--partitions', '4', '-b', address])
      for (const index of [0, 1, 2, 3]) await broker.prints(RegExp(`data/t-${index}.*--data-dir`))
      expect((await tool(['produce', 'other', '--value', 'a', '-b', address])).code).toBe(0)
      await stop(broker)
      expect(fs.readdirSync(`${folder}/my`)).toEqual(['a'])
    },
  },
  {
    name: 'a metadata log that a snapshot replaces',
    foreign: filesIn('log', ...BESIDE_A_LOG),
    async run(folder, plant) {
      plant()
      fs.writeFileSync(`${folder}/log/${SEGMENT}`, '')
      await resetLog({ disk: new NodeDisk() }, `${folder}/log`, 5)
      expect(fs.readdirSync(`${folder}/log`)).not.toContain(SEGMENT)
    },
  },
  ...[
    filesIn('data', 'meta.properties'),
    filesIn('data', 'meta.properties.tmp'),
    filesIn('data', 'recovery-point-offset-checkpoint'),
    filesIn('data', 'ottla-0.wal'),
    { 'data/copy-0/partition.metadata': OF_ANOTHER_TOPIC },
  ].map(
    (foreign): Place => ({
      name: `a new data directory with ${Object.keys(foreign)}`,
      foreign,
      async run(folder, plant) {
        plant()
        await expect(withBroker(folder, async () => undefined)).rejects.toThrow('--data-dir')
        fs.writeFileSync(`${folder}/server.properties`, `log.dirs=${folder}/data`)
        const format = ['kafka-storage', 'format', '-t', 'id', '-c', `${folder}/server.properties`]
        expect((await tool(format)).stderr).toContain('--data-dir')
      },
    }),
  ),
  {
    name: 'the folder of a cluster',
    foreign: {
      ...filesIn('cluster-data', '.lock.mine', 'node-0/my.tmp', 'node-7/data/my.tmp'),
      ...filesIn('cluster-data/node-0/data', ...BESIDE_PARTITIONS),
    },
    async run(folder, plant) {
      plant()
      const cluster = ottla(folder, ...CLUSTER)
      await cluster.prints(/ready after/)
      await stop(cluster)
    },
  },
  ...[
    { 'cluster-data/cluster.json': '{"clusterId":"production","region":"north"}' },
    filesIn('cluster-data', 'cluster.json.tmp'),
    filesIn('cluster-data', 'node-0/ottla.log'),
  ].map((files) => refusal(`a cluster with ${Object.keys(files)}`, files, CLUSTER, '--data-dir')),
  refusal('a ready file', filesIn('.', 'a'), [...SERVE, '--ready-file', 'a'], '--ready-file'),
  {
    name: 'a ready file that is replaced while the broker runs',
    foreign: filesIn('.', 'ready', 'ready.tmp'),
    async run(folder, plant) {
      fs.writeFileSync(`${folder}/ready`, '')
      const broker = ottla(folder, ...SERVE, '--memory', '--ready-file', 'ready')
      await broker.ready()
      plant()
      await stop(broker)
    },
  },
  {
    name: 'the file for a certificate',
    foreign: filesIn('.', 'my.pem'),
    async run(folder, plant) {
      plant()
      const serve = (file: string) => ottla(folder, ...SERVE, '--memory', '--tls-certificate', file)
      expect((await serve('my.pem').end()).stderr).toContain('another --tls-certificate')
      const { certificate } = selfSigned(['localhost'], Date.now())
      fs.writeFileSync(`${folder}/earlier.pem`, certificate)
      await serve('earlier.pem').ready()
      expect(fs.readFileSync(`${folder}/earlier.pem`, 'utf8')).not.toBe(certificate)
    },
  },
  {
    name: 'the source of an import',
    foreign: filesIn('kafka/codecs-0', ...BESIDE_A_LOG),
    async run(folder, plant) {
      plant()
      expect(await importFrom(folder)).toMatchObject({ code: 0 })
    },
  },
  ...Object.entries({ import: importFrom, restore: restoreFrom }).flatMap(([command, write]) =>
    ['my.tmp', `backup-1/${SEGMENT}`, '__cluster_metadata-0/my.tmp'].map(
      (path): Place => ({
        name: `the target of an unfinished ${command}, with ${path}`,
        foreign: filesIn('data', path),
        async run(folder, plant) {
          await beginDirectory(new NodeDisk(), `${folder}/data`)
          plant()
          expect((await write(folder)).stderr).toContain('is not empty. Choose another --data-dir')
        },
      }),
    ),
  ),
  {
    name: 'the target of an import or a restore that fails',
    foreign: filesIn('data', 'my.tmp', '2026-1/my.tmp', '__cluster_metadata-0/my.tmp'),
    async run(folder, plant) {
      const filling = fillDirectory(new NodeDisk(), `${folder}/data`, async () => {
        fs.mkdirSync(`${folder}/data/t-0`)
        plant()
        throw new Error('the disk is full')
      })
      await expect(filling).rejects.toThrow('the disk is full')
      expect(fs.readdirSync(`${folder}/data`)).not.toContain('t-0')
    },
  },
  {
    name: 'logs repair',
    foreign: {
      ...filesIn('data', ...BESIDE_PARTITIONS, 'backup-1/00000000000000000007.snapshot'),
      ...filesIn('data/t-0', ...BESIDE_A_LOG, `${SEGMENT}.damaged-0`),
      ...filesIn('copy', 'recovery-point-offset-checkpoint'),
    },
    async run(folder, plant) {
      await withBroker(folder, (broker) => fill(broker, 't'))
      const segment = fs.readFileSync(`${folder}/data/t-0/${SEGMENT}`)
      fs.writeFileSync(`${folder}/data/t-0/${SEGMENT}`, segment.fill(1, segment.length - 2))
      fs.cpSync(`${folder}/data/t-0`, `${folder}/copy/t-0`, { recursive: true })
      plant()
      const repair = (path: string) =>
        ottla(folder, 'logs', 'repair', '--give-up-damaged', path).end()
      expect((await repair('data')).stdout).toContain(`moved to ${SEGMENT}.damaged-0.2`)
      expect((await repair('data/backup-1')).stderr).toContain('name the folder of a partition')
      expect((await repair('copy/t-0')).stderr).toContain('move the partition elsewhere')
    },
  },
]

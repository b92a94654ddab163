// Damages each batch of a single broker's metadata in turn, repairs it, and starts the broker.
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, vi } from 'vitest'
import { metadataBatches } from '../../../src/broker/quorum/record-batches.ts'
import { correctBatches } from '../../../src/cli/logs/metadata/batch-correction.ts'
import { CLUSTER_METADATA_FOLDER } from '../../../src/config/internal-topics.ts'
import { startCluster } from '../../../src/embed/index.ts'
import { NodeDisk } from '../../../src/env/node/disk/disk.ts'
import { startTestBroker, type TestBroker } from '../../start-broker.ts'
import { tool } from '../../unit/cli/tools/tool-run.ts'
import { logs } from './disk-reading.ts'

const root = mkdtempSync(join(tmpdir(), 'ottla-metadata-'))
afterAll(() => rmSync(root, { recursive: true }))
const FIRST_SEGMENT = `${'0'.repeat(20)}.log`
const TOPICS = ['orders', 'raised', 'again', 'grown', 'journal', 'by-default']
const OLD = ['1', '2'].map((value) =>
  JSON.stringify({ key: 'k', value, timestamp: Date.now() - 30 * 864e5 }),
)

type Ask = (line: string, input?: string) => Promise<string>

/** The two log directories of a stopped broker. */
class Disks {
  readonly home = mkdtempSync(join(root, 'node-'))
  readonly paths = ['first', 'second'].map((name) => join(this.home, name))
  readonly metadata = join(this.paths[0]!, CLUSTER_METADATA_FOLDER)

  copy(): Disks {
    const copy = new Disks()
    cpSync(this.home, copy.home, {
      recursive: true,
      filter: (path) => !/ballast|\.lock/.test(path),
    })
    return copy
  }

  async run<Result>(work: (ask: Ask, broker: TestBroker) => Promise<Result>, settings = {}) {
    const usual = {
      'ottla.storage': 'disk',
      'log.dirs': this.paths.join(),
      'offsets.topic.num.partitions': '5',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    }
    const broker = await startTestBroker(
      { ...usual, ...settings },
      undefined,
      undefined,
      new NodeDisk(),
    )
    const ask: Ask = async (line, input = '') => {
      const { code, stdout, stderr } = await tool(
        [...line.split(' '), '--bootstrap-server', `127.0.0.1:${broker.port}`],
        { input },
      )
      expect(code, `${line}: ${stderr}`).toBe(0)
      return stdout
    }
    return work(ask, broker).finally(() => broker.close())
  }

  change(file: string, damage: (bytes: Buffer) => Buffer): this {
    const path = join(this.metadata, file)
    writeFileSync(path, damage(readFileSync(path)))
    return this
  }

  batches(ending: string) {
    const files = readdirSync(this.metadata).filter((name) => name.endsWith(ending))
    return files.flatMap((file) => {
      const all = readFileSync(join(this.metadata, file))
      return [...metadataBatches(all, file)].map(({ bytes, baseOffset, records }) => {
        const types = [...new Set(records().map(({ type }) => type))].join() || 'control'
        const start = bytes.byteOffset - all.byteOffset
        return { file, baseOffset, types, start, end: start + bytes.length }
      })
    })
  }

  repair(giveUpDamaged: boolean, paths = this.paths) {
    return logs(new NodeDisk(), { name: 'logs repair', paths, giveUpDamaged })
  }

  verify() {
    return logs(new NodeDisk(), { name: 'logs verify', paths: this.paths, deep: true })
  }
}

async function fill(ask: Ask): Promise<void> {
  for (const line of [
    'topic create orders -p 3 -c retention.ms=90d',
    'topic create raised -c retention.ms=1d -c retention.bytes=1',
    'config set -t raised retention.ms=90d retention.bytes=-1',
    'config set log.retention.ms=90d',
    'topic create again gone grown by-default',
    'produce again -v deleted',
    'produce gone -v deleted',
    'topic delete again gone',
    'topic create again -p 2',
    'topic create unused -p 2',
    'kafka-topics --alter --topic grown --partitions 4',
    'topic create journal -c cleanup.policy=compact',
    'config set -t journal cleanup.policy=delete',
    'user create shop -p first',
    'user update shop -p second',
    'user create former -p secret',
    'user delete former',
    'quota set -u shop producer_byte_rate=1000',
    'acl create --allow * --operation read -t orders',
    'acl create --deny shop --operation read -t orders',
    'acl create --allow former --operation write -t orders',
  ])
    await ask(line)
  for (const topic of TOPICS) await ask(`produce ${topic} --json`, OLD.join('\n'))
  await ask('produce grown --partition 2 -v late')
  await ask('schema register orders-value - --type avro', '"string"')
  await ask('group seek billing -t orders --to end')
}

/** Returns what clients get once retention has run. */
async function contentOf(ask: Ask, { context }: TestBroker) {
  const { metadata, replicas } = context
  for (const { log } of replicas.partitions()) await log.applyRetention(Date.now())
  const journal = replicas.leaderOf('journal', 0).config
  if (journal['cleanup.policy'].includes('compact'))
    expect(journal['min.compaction.lag.ms']).toBeGreaterThan(Date.now())
  const { topicsByName, acls, scramCredentials, nextProducerId } = metadata.current
  const topics = [...TOPICS, 'unused', '__consumer_offsets'].map((name) => topicsByName.get(name))
  const data = {
    records: (await ask(`consume ${TOPICS.join(' ')} --from start --exit -o json`))
      .split('\n')
      .sort(),
    partitions: topics.map((topic) => topic?.partitions.length),
    offsets: JSON.parse(await ask('group describe billing -o json'))[0].partitions,
    schema: await ask('schema show orders-value -o json'),
  }
  for (const topic of TOPICS) await ask(`produce ${topic} -k new -v new`)
  const configs = topics.map((topic) => topic?.configs)
  return { data, configs, acls, scramCredentials, nextProducerId }
}

const stopped = new Disks()
await stopped.run(fill)
await stopped.run((ask) => ask('acl delete --allow former'))
const before = await stopped.copy().run(contentOf)
const batches = stopped.batches('.log')
const ofOrders = batches.find(({ types }) => types.startsWith('TopicRecord'))!
const flipped = (at: number) => (bytes: Buffer) => bytes.fill(bytes[at]! ^ 1, at, at + 1)
const wiped =
  ({ start, end }: { start: number; end: number }) =>
  (bytes: Buffer) =>
    bytes.fill(0, start, end)

async function expectWhole(disks: Disks): Promise<void> {
  const { code, text } = await disks.repair(false)
  expect(code, text).toBe(0)
  expect(await disks.verify()).toMatchObject({ code: 0 })
  expect(await disks.run(contentOf)).toEqual(before)
}

async function expectTopicsKept(disks: Disks, settings = {}) {
  expect(await disks.verify()).toMatchObject({ code: 1 })
  expect(await disks.repair(false)).toMatchObject({
    code: 1,
    text: expect.stringContaining('ACLs'),
  })
  const { code, text } = await disks.repair(true)
  expect(code, text).toBe(0)
  expect(text).toContain('PERMISSIONS MAY BE WIDER')
  expect((await disks.repair(true)).text).toContain('0 repairs done, 0 left')
  const after = await disks.run(contentOf, settings)
  expect(after.data, text).toEqual(before.data)
  expect(after.nextProducerId).toBeGreaterThanOrEqual(before.nextProducerId)
  expect(await disks.verify()).toMatchObject({ code: 0 })
  return { text, ...after }
}

it('begins with old records, and ends with the removal of an ACL', () => {
  expect(before.data.records.filter((line) => line !== '')).toHaveLength(13)
  expect(batches.at(-1)?.types).toBe('RemoveAccessControlEntryRecord')
})

it('corrects each byte of a log but those of epochs, which a single broker does not need', () => {
  const whole = readFileSync(join(stopped.metadata, FIRST_SEGMENT))
  for (let at = 0; at < whole.length; at++) {
    const { start, end } = batches.find((batch) => at < batch.end)!
    if (at >= start + 12 && at < start + 16) continue
    const wrongBits = end - start > 2048 ? 1 << (at % 8) : 1 + (at % 255)
    const bytes = Buffer.from(whole).fill(whole[at]! ^ wrongBits, at, at + 1)
    correctBatches(bytes, 0, batches.at(-1)!.baseOffset + 1)
    expect(bytes.equals(whole), `byte ${at}`).toBe(true)
  }
})

describe.each(batches)('offset $baseOffset, $types', (batch) => {
  /** Half of the brokers have tried to start with the damage. */
  const damaged = async (damage: (bytes: Buffer) => Buffer) => {
    const disks = stopped.copy().change(batch.file, damage)
    if ((batches.length - batches.indexOf(batch)) % 2 === 0) return disks
    await expect(disks.run(async () => undefined)).rejects.toThrow(
      `ottla logs repair ${disks.paths[0]}`,
    )
    return disks
  }

  it('loses nothing to a flipped bit', async () => {
    await expectWhole(await damaged(flipped(batch.end - 5)))
  })

  it('loses no record if it is wiped', async () => {
    const { acls, scramCredentials } = await expectTopicsKept(await damaged(wiped(batch)))
    if (!batch.types.includes('AccessControl')) expect(acls).toEqual(before.acls)
    if (!batch.types.includes('Scram')) expect(scramCredentials).toEqual(before.scramCredentials)
  })
})

it('names the former value of each config that it changes', async () => {
  const { text } = await expectTopicsKept(
    stopped.copy().change(FIRST_SEGMENT, wiped(batches.at(-1)!)),
  )
  expect(text).toContain(
    'orders now has retention.ms=-1 (was 7776000000), retention.bytes=-1 (was unset)',
  )
})

it('repairs a log from which a batch was cut out', async () => {
  const cut = (bytes: Buffer) =>
    Buffer.concat([bytes.subarray(0, ofOrders.start), bytes.subarray(ofOrders.end)])
  await expectTopicsKept(stopped.copy().change(FIRST_SEGMENT, cut))
})

it('repairs a broker that was killed, and has a controller listener', async () => {
  const settings = {
    listeners: 'PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
    'controller.listener.names': 'CONTROLLER',
  }
  const running = stopped.copy()
  const killed = await running.run(async (ask) => {
    await ask('produce fresh -v logged')
    await ask('topic create last')
    await ask('topic delete last')
    return running.copy()
  }, settings)
  const lost = killed
    .batches('.log')
    .filter(({ types }) => types.startsWith('TopicRecord'))
    .at(-2)!
  await expectTopicsKept(killed.change(lost.file, wiped(lost)), settings)
  expect(await killed.run((ask) => ask('consume fresh --from start --exit'), settings)).toBe(
    'logged\n',
  )
})

it('needs all log directories, and takes no folder of the user for a partition', async () => {
  const disks = stopped.copy().change(FIRST_SEGMENT, wiped(ofOrders))
  mkdirSync(join(disks.paths[0]!, 'orders-2024'))
  expect(await disks.repair(true, disks.paths.slice(0, 1))).toMatchObject({
    code: 1,
    text: expect.stringContaining('second'),
  })
  await expectTopicsKept(disks)
})

describe('a snapshot', async () => {
  const withLog = stopped.copy()
  await withLog.run(() => vi.waitUntil(() => withLog.batches('.checkpoint').length > 0, 30_000), {
    'metadata.log.max.record.bytes.between.snapshots': '2048',
  })
  const alone = withLog.copy().change(FIRST_SEGMENT, wiped(ofOrders))
  await alone.repair(false)

  it('makes up for the log, and the log for it', async () => {
    await expectWhole(alone.copy())
    const batch = withLog.batches('.checkpoint').at(-2)!
    await expectWhole(withLog.copy().change(batch.file, wiped(batch)))
  })

  it.each(alone.batches('.checkpoint'))(
    'without a log is repaired at offset $baseOffset',
    async (batch) => {
      await expectWhole(alone.copy().change(batch.file, flipped(batch.end - 5)))
      await expectTopicsKept(alone.copy().change(batch.file, wiped(batch)))
    },
  )
})

it('gives up no metadata on a node of a cluster', async () => {
  const dir = join(root, 'cluster')
  await (await startCluster({ brokers: 3, topics: ['orders'], storage: { dir } })).close()
  const disks = new Disks()
  cpSync(join(dir, 'node-1'), disks.paths[0]!, { recursive: true })
  disks.change(FIRST_SEGMENT, wiped(disks.batches('.log')[2]!))
  const read = () => readFileSync(join(disks.metadata, FIRST_SEGMENT))
  const bytes = read()
  expect(await disks.repair(true, disks.paths.slice(0, 1))).toMatchObject({
    code: 1,
    text: expect.stringContaining('belongs to a cluster'),
  })
  expect(read()).toEqual(bytes)
})

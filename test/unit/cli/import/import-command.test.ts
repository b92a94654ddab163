import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { startBroker } from '../../../../src/embed/index.ts'
import { tool } from '../tools/tool-run.ts'

// The log directory of a real Kafka, taken by compat-tests/capture/kafka-directory.ts.
const stored = fileURLToPath(
  new URL('../../../golden/stored/kafka-directory.json', import.meta.url),
)
const files = Object.entries<string>(JSON.parse(readFileSync(stored, 'utf8')))

let directory: string

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'ottla-import-'))
  for (const [name, content] of files) {
    mkdirSync(dirname(`${directory}/kafka/${name}`), { recursive: true })
    writeFileSync(`${directory}/kafka/${name}`, Buffer.from(content, 'hex'))
  }
})
afterEach(() => rmSync(directory, { recursive: true }))

const importData = (...more: string[]) =>
  tool(['import', `${directory}/kafka`, '--data-dir', `${directory}/ottla`, ...more])

it.each(['stopped', 'killed'])(
  'a broker goes on with the data of a Kafka that was %s',
  async (how) => {
    if (how === 'killed') rmSync(`${directory}/kafka/.kafka_cleanshutdown`)
    const ended = await importData()
    expect(ended).toEqual({
      code: 0,
      stdout: `Cluster T3R0bGFDb21wYXRUZXN0cw is in ${directory}/ottla: 5 topics, 7 partitions.\nStart it with: ottla serve --data-dir ${directory}/ottla --set log.retention.ms=-1 --set offsets.retention.minutes=2147483647\nThe last two options turn the default retention off. Put -c with your server.properties in their place, to get Kafka's listeners, retention and security.\n`,
      stderr: '',
    })
    const broker = await startBroker({
      storage: { dir: `${directory}/ottla` },
      properties: {
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'super.users': 'User:ANONYMOUS',
      },
    })
    try {
      const codecs = await broker.records('codecs')
      expect(
        codecs.map(({ partition, offset, key }) => `${partition}@${offset} ${key}`).sort(),
      ).toEqual(
        ['None', 'GZIP', 'Snappy', 'LZ4', 'ZSTD']
          .flatMap((codec, index) => [
            `0@${index * 2} ${codec}-0`,
            `1@${index} ${codec}-1`,
            `0@${index * 2 + 1} ${codec}-2`,
          ])
          .sort(),
      )
      const committed = await broker.records('transactions', { isolationLevel: 'read_committed' })
      expect(committed.map((record) => record.text())).toEqual(['commit'])
      const told = async (line: string) =>
        (await tool([...line.split(' '), '-b', broker.bootstrapServers])).stdout
      expect(await told('group describe readers')).toMatch(/codecs +0 +7 +10 +3 /)
      expect(await told('user list')).toMatch(/ann +SCRAM-SHA-512 +8192/)
      expect(await told('quota list')).toMatch(/user ann +producer_byte_rate +7000000/)
      expect(await told('acl list')).toMatch(/ann/)
      expect(await told('topic describe compacted')).toMatch(/cleanup.policy +compact/)
    } finally {
      await broker.close()
    }
  },
)

it('the files of Kafka do not change', async () => {
  await importData()
  for (const [name, content] of files) {
    expect(readFileSync(`${directory}/kafka/${name}`).toString('hex')).toBe(content)
  }
})

it('a node can have another id', async () => {
  const { stdout } = await importData('--node-id', '7')
  expect(stdout).toContain(`ottla serve --data-dir ${directory}/ottla --set node.id=7 `)
  const dir = `${directory}/ottla`
  const broker = await startBroker({ storage: { dir }, properties: { 'node.id': 7 } })
  const records = await broker.records('codecs')
  await broker.close()
  expect(records).toHaveLength(15)
})

it('the command for the new directory can be pasted', async () => {
  const { stdout } = await importData('--data-dir', `${directory}/new data`)
  expect(stdout).toContain(`ottla serve --data-dir '${directory}/new data'`)
})

it('copies of read-only files can be written', async () => {
  const log = 'codecs-0/00000000000000000000.log'
  chmodSync(`${directory}/kafka/${log}`, 0o444)
  await importData()
  expect(statSync(`${directory}/ottla/${log}`).mode & 0o777).toBe(0o644)
})

it('Kafka gets no foreign folder, with which it would not start', async () => {
  const { stderr } = await importData('--data-dir', `${directory}/kafka/new`)
  expect(stderr).toContain(`${directory}/kafka, which belongs to Kafka`)
  expect(existsSync(`${directory}/kafka/new`)).toBe(false)
})

it('an error is one line', async () => {
  mkdirSync(`${directory}/ottla/used`, { recursive: true })
  const { code, stdout, stderr } = await importData()
  expect([code, stdout, stderr]).toEqual([
    1,
    '',
    `ottla: ${directory}/ottla is not empty. Choose another --data-dir\n`,
  ])
})

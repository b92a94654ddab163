// Runs every command that only reads while the cluster is partly down.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { COMMANDS, isKafkaCommand } from '../../../../src/cli/command-table.ts'
import { loadNoun } from '../../../../src/cli/tools/run-tool.ts'
import type { KafkaClient } from '../../../../src/client/kafka-client.ts'
import { moveShareGroup } from '../../../../src/client/share-offsets.ts'
import { describeTopics, listTopics } from '../../../../src/client/topics.ts'
import { type EmbeddedCluster, startBroker, startCluster } from '../../../../src/embed/index.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { produce } from '../../client/with-client.ts'
import { NOT_READS, OUTAGES, type Outage, READS } from './reading-commands.ts'
import { type ToolEnded, tool } from './tool-run.ts'

const PATIENT = { timeout: 40_000, interval: 200 }
const folder = mkdtempSync(join(tmpdir(), 'ottla-outages-'))
const FILES = {
  'schema.avsc': '"string"',
  'query.sql': `CREATE TABLE a (id INT) WITH ('connector' = 'kafka', 'topic' = 'idle', 'format' = 'json');
    CREATE TABLE b (id INT) WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'json');
    INSERT INTO b SELECT id FROM a`,
  'sink.json': JSON.stringify({
    name: 'sink',
    config: {
      'connector.class': 'io.confluent.connect.s3.S3SinkConnector',
      topics: 'idle',
      'store.url': `file://${folder}/lake`,
      'format.class': 'io.confluent.connect.s3.format.json.JsonFormat',
      'flush.size': '1',
    },
  }),
  // Kafka's tools would wait for a minute.
  'brief.properties': 'default.api.timeout.ms=5000\nrequest.timeout.ms=5000',
}
let cluster: EmbeddedCluster
let client: KafkaClient
let source: Awaited<ReturnType<typeof startBroker>>

/** Runs a command against node 0, which stays up. A `+` stands for a space within a word. */
function ottla(line: string) {
  const node = cluster.nodes[0]!
  const full = line.startsWith('kafka-') ? `${line} --command-config brief.properties` : line
  const words = full
    .split(' ')
    .map((it) => (it in FILES ? join(folder, it) : it.replaceAll('+', ' ')))
  const variables = {
    KAFKA_BROKERS: node.bootstrapServers,
    OTTLA_HTTP_URL: `${node.httpUrl}`,
    OTTLA_SQL_URL: `${node.sqlUrl}`,
    OTTLA_CONNECT_URL: `${node.connectUrl}`,
    MQTT_URL: `${node.mqttUrl}`,
  }
  return tool(words, { variables })
}

async function must(line: string): Promise<void> {
  const { code, stderr } = await ottla(
    `${line}${line.startsWith('kafka-') ? '' : ' -X default.api.timeout.ms=30000'}`,
  )
  expect(code, `${line}: ${stderr}`).toBe(0)
}

/** Each topic has two records in each of two partitions, and a group of its name at offset 1. */
beforeAll(async () => {
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder, name), text)
  source = await startBroker({ topics: ['copied'] })
  cluster = await startCluster({
    ...{ http: true, sql: true, connect: true, mqtt: true, topics: ['idle', 'out'] },
    properties: {
      'ottla.connect.allowed.folders': folder,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      'auto.leader.rebalance.enable': 'false',
    },
  })
  client = await clusterClient(cluster.nodes[0]!.bootstrapServers, { timeoutMs: 30_000 })
  const replicas = { whole: '0:1:2,2:1:0', split: '0,2', thin: '0:1,1:2', stale: '0,1' }
  for (const [topic, placed] of Object.entries(replicas)) {
    await must(`kafka-topics --create --topic ${topic} --replica-assignment ${placed}`)
    await produce(client, topic, ['a', 'b', 'c', 'd'], 2)
    await must(`group seek ${topic} --topic ${topic} --to 1`)
  }
  await moveShareGroup(client, 'workers', [{ topic: 'whole', partition: 0, offset: 0 }])
  for (const line of [
    'kafka-topics --create --topic keys --replica-assignment 0:1:2 --config ottla.key.index=true',
    'produce keys --key ann --value tea',
    'schema register word schema.avsc',
    `subscription create hook -t idle --url ${cluster.nodes[0]!.httpUrl}/nothing`,
    'query create copy -f query.sql',
    'connector create sink.json --stopped',
    'device create boiler',
    `mirror create old copied --source ${source.bootstrapServers}`,
  ])
    await must(line)
}, 180_000)

afterAll(async () => {
  client?.close()
  await Promise.all([cluster?.close(), source?.close()])
  rmSync(folder, { recursive: true })
})

const secondOf = async (topic: string) => (await describeTopics(client, [topic]))[0]!.partitions[1]!

/** Each outage adds to those before it. */
const BEGIN: Record<Outage, () => Promise<unknown>> = {
  async whole() {
    await cluster.nodes[2]!.kill()
    await vi.waitUntil(async () => (await secondOf('whole')).leader === 1, PATIENT)
  },
  split: () => vi.waitUntil(async () => (await secondOf('split')).leader === -1, PATIENT),
  async thin() {
    for (const { name } of await listTopics(client))
      await ottla(`config set -t ${name} min.insync.replicas=3`)
    // A new leader with records that are not committed does not tell its end.
    await must('produce thin --partition 1 --acks 1 --value e')
    await cluster.nodes[1]!.kill()
    await cluster.nodes[1]!.start()
    await vi.waitUntil(async () => (await secondOf('thin')).leader === 1, PATIENT)
    // After a crash, a leader waits for its other replica before it serves.
    const serves = async () => !(await ottla('topic describe thin')).stderr.includes('NOT_LEADER')
    await vi.waitUntil(serves, PATIENT)
  },
  async stale() {
    await cluster.nodes[1]!.kill()
    // Without a controller, the last node gives up its partitions after a while.
    const hasGivenUp = async () => (await ottla('get keys ann')).code === 1
    await vi.waitUntil(hasGivenUp, PATIENT)
  },
}

it('every command is run here, or is known not to read a cluster', async () => {
  const names = COMMANDS.filter(({ program }) => program === 'client').map(async (row) => {
    const verbs = isKafkaCommand(row) ? [''] : Object.keys((await loadNoun(row)).commands)
    return verbs.map((verb) => `${row.name} ${verb}`.trim())
  })
  const isRun = (name: string) => READS.some(([line]) => `${line} `.startsWith(`${name} `))
  const others = (await Promise.all(names)).flat().filter((name) => !isRun(name))
  expect(others.sort()).toEqual(NOT_READS.toSorted())
})

describe.each(OUTAGES)('%s', (_, outage) => {
  const answers = new Map<string, ToolEnded>()
  beforeAll(async () => {
    await BEGIN[outage]()
    const left = READS.values()
    const runLeft = async () => {
      for (const [line] of left) answers.set(line, await ottla(line.replaceAll('TOPIC', outage)))
    }
    // Most commands wait for a timeout if there is no quorum.
    await Promise.all(Array.from({ length: outage === 'stale' ? READS.length : 6 }, runLeft))
  }, 120_000)

  it.for(READS)('%s', ([line, usual, special]) => {
    const { code, stdout, stderr } = answers.get(line)!
    expect(`${code} ${stdout} ${stderr}`.replace(/\s+/g, ' ')).toMatch(special?.[outage] ?? usual)
  })
})

it('a consumer gets the new records of a partition that was down at its start', async () => {
  await cluster.nodes[1]!.start()
  let told = ''
  const variables = { KAFKA_BROKERS: cluster.nodes[0]!.bootstrapServers }
  const whenTold = (stderr: string) => {
    told = stderr
  }
  const reading = tool(['consume', 'split', '-n', '1'], { variables, whenTold })
  await vi.waitUntil(() => told.includes('waiting for split-1'), PATIENT)
  await cluster.nodes[2]!.start()
  await must('produce split --partition 1 --acks 1 --value new')
  expect(await reading).toMatchObject({ code: 0, stdout: 'new\n' })
})

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { listOffsets, OffsetTime } from '../../../../src/client/offsets.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { deadProducer } from '../../../dead-producer.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { type ToolEnded, tool } from './tool-run.ts'

/** Longer ago than any transaction may take. */
const OLD_MS = 20 * 60_000

let broker: TestBroker
let directory: string

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'ottla-transactions-'))
  broker = await startTestBroker({
    listeners: 'PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms': 'PLAIN',
    'ottla.sasl.users': 'operator:secret,guest:secret',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    // Without this, the broker refuses records that could make a transaction hang.
    'transaction.partition.verification.enable': 'false',
  })
  for (const user of ['operator', 'guest']) {
    const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="${user}" password="secret";`
    writeFileSync(
      join(directory, user),
      `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${login}\n`,
    )
  }
})
afterAll(async () => {
  await broker.close()
  rmSync(directory, { recursive: true })
})

function ended(line: string, user?: string): Promise<ToolEnded> {
  const port = user === undefined ? broker.port : broker.ports[1]
  const login = user === undefined ? [] : ['--command-config', join(directory, user)]
  return tool([...line.split(' '), '--bootstrap-server', `127.0.0.1:${port}`, ...login])
}

async function run(line: string, user?: string): Promise<string> {
  const { code, stdout, stderr } = await ended(line, user)
  expect([code, stderr], line).toEqual([0, ''])
  return stdout
}

/**
 * Returns the rows of a table by column. Each column has the same width in all lines, and ends with
 * a tab.
 */
async function rows(line: string): Promise<Record<string, string>[]> {
  const lines = (await run(line)).replace(/\n$/, '').split('\n')
  const cells = lines.map((each) => each.split('\t').slice(0, -1))
  for (const each of cells) {
    expect(each.map(({ length }) => length)).toEqual(cells[0]!.map(({ length }) => length))
  }
  const [headers = [], ...others] = cells.map((each) => each.map((cell) => cell.trim()))
  return others.map((each) => Object.fromEntries(headers.map((name, at) => [name, each[at]!])))
}

/** Returns the id of the producer, which is the first one of its transactional id. */
async function dyingProducer(transactionalId: string, topic: string, isCoordinated: boolean) {
  const death = { transactionalId, topic, partition: 0, isCoordinated }
  const servers = `127.0.0.1:${broker.port}`
  return String(await deadProducer(servers, { ...death, timestampMs: Date.now() - OLD_MS }))
}

describe('kafka-transactions', () => {
  it.each([
    ['the offset where it starts', '--start-offset 0'],
    ['its producer', '--producer-id ID --producer-epoch 0 --coordinator-epoch -1'],
  ])('finds a hanging transaction and aborts it by %s', async (_, words) => {
    const topic = words.includes('ID') ? 'by-producer' : 'by-offset'
    await run(`kafka-topics --create --topic ${topic}`)
    const producerId = await dyingProducer(topic, topic, false)
    const server = ['--bootstrap-server', `127.0.0.1:${broker.port}`]
    await tool(['kafka-console-producer', '--topic', topic, ...server], { input: 'after\n' })
    const [found, ...others] = await rows(`kafka-transactions find-hanging --topic ${topic}`)
    expect(others).toEqual([])
    expect(found).toEqual({
      Topic: topic,
      Partition: '0',
      ProducerId: producerId,
      ProducerEpoch: '0',
      CoordinatorEpoch: '-1',
      StartOffset: '0',
      LastTimestamp: expect.stringMatching(/^\d{13}$/),
      'Duration(min)': '20',
    })
    expect(await rows('kafka-transactions find-hanging --broker-id 1')).toEqual([found])
    const younger = `find-hanging --topic ${topic} --max-transaction-timeout 30`
    expect(await rows(`kafka-transactions ${younger}`)).toEqual([])

    const where = `--topic ${topic} --partition 0`
    const abort = `kafka-transactions abort ${where} ${words.replace('ID', producerId)}`
    // Both are needed: the records of the topic, and changes of the cluster.
    await run(`kafka-acls --add --allow-principal User:guest --operation Read --topic ${topic}`)
    await run(`kafka-acls --add --allow-principal User:operator --operation Read --topic ${topic}`)
    await run('kafka-acls --add --allow-principal User:operator --operation Alter --cluster')
    expect(await ended(abort, 'guest')).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('ClusterAuthorizationException'),
    })

    // Readers of committed records have to wait at the start of the transaction.
    const cluster = await clusterClient(`127.0.0.1:${broker.port}`)
    const latest = { topic, partition: 0, time: OffsetTime.latest }
    expect(await listOffsets(cluster, [latest], 'read_committed')).toMatchObject([{ offset: 0 }])
    cluster.close()
    const reading = ended(
      `kafka-console-consumer --topic ${topic} --from-beginning --isolation-level read_committed --max-messages 1`,
    )
    expect(await run(abort, 'operator')).toBe('')
    expect((await reading).stdout).toBe('after\n')
    expect(await rows(`kafka-transactions find-hanging --topic ${topic}`)).toEqual([])
    expect(await rows(`kafka-transactions describe-producers ${where} --broker-id 1`)).toEqual([
      expect.objectContaining({
        ProducerId: producerId,
        LatestCoordinatorEpoch: '0',
        CurrentTransactionStartOffset: 'None',
      }),
      expect.objectContaining({ LatestCoordinatorEpoch: '-1', LastSequence: '0' }),
    ])
  })

  it('terminates a transaction whose coordinator waits for its producer', async () => {
    await run('kafka-topics --create --topic open')
    const producerId = await dyingProducer('payments', 'open', true)
    const describe = 'kafka-transactions describe --transactional-id payments'
    const listed = {
      TransactionalId: 'payments',
      Coordinator: '1',
      ProducerId: producerId,
      TransactionState: 'Ongoing',
    }
    expect(await rows('kafka-transactions list --transactional-id-pattern pay.*')).toEqual([listed])
    const longer = 'list --transactional-id-pattern pay.* --duration-filter 60000'
    expect(await rows(`kafka-transactions ${longer}`)).toEqual([])
    expect(await rows('kafka-transactions list --duration-filter -1')).toContainEqual(listed)
    expect(await rows(describe)).toEqual([
      {
        CoordinatorId: '1',
        TransactionalId: 'payments',
        ProducerId: producerId,
        ProducerEpoch: '0',
        TransactionState: 'Ongoing',
        TransactionTimeoutMs: '600000',
        CurrentTransactionStartTimeMs: expect.stringMatching(/^\d{13}$/),
        TransactionDurationMs: expect.stringMatching(/^\d+$/),
        TopicPartitions: 'open-0',
      },
    ])
    expect(await rows('kafka-transactions find-hanging --topic open')).toEqual([])

    const terminate = 'kafka-transactions forceTerminateTransaction --transactionalId payments'
    expect(await run(terminate)).toBe('')
    expect(await rows('kafka-transactions describe-producers --topic open --partition 0')).toEqual([
      expect.objectContaining({ CurrentTransactionStartOffset: 'None' }),
    ])
    expect((await rows(describe))[0]).toMatchObject({ TopicPartitions: '' })
  })

  it.each([
    ['describe --transactional-id nobody', 'TransactionalIdNotFoundException'],
    ['describe-producers --topic nobody --partition 0', 'UnknownTopicOrPartitionException'],
    ['abort --topic one --partition 0 --start-offset 7', 'begins at offset 7 of one-0'],
    ['abort --topic one --partition 0', 'abort requires --start-offset, or'],
    ['find-hanging --partition 0', '--topic or --broker-id'],
    ['find-hanging --broker-id 1 --partition 0', '--partition requires --topic'],
    ['constructor', 'expected one of list, describe'],
  ])('%s fails', async (line, reason) => {
    await ended('kafka-topics --create --topic one --if-not-exists')
    const { code, stdout, stderr } = await ended(`kafka-transactions ${line}`)
    expect([code, stdout]).toEqual([1, ''])
    expect(stderr).toContain(reason)
  })
})

import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { recordsData } from '../../../../src/services/console/records.ts'
import { BrokerClient } from '../../../broker-client.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { batchOf, recordOf } from '../../../hostile/batches.ts'
import { tool } from './tool-run.ts'

let broker: EmbeddedBroker

const valued = (text: string) => ({ value: Buffer.from(text) })
const gzipped = (payload: Buffer, recordCount: number) =>
  batchOf([], { attributes: 1, payload, recordCount, lastOffsetDelta: recordCount - 1 })

const JUNK = 'the batch at offsets 1 to 3 of t-0 cannot be read (gzip: incorrect header check)'
const SURPLUS =
  'the batch at offset 4 of t-0 cannot be read (unexpected bytes after the last record)'

beforeAll(async () => {
  broker = await startBroker({
    topics: [{ name: 't', partitions: 1 }],
    properties: { 'ottla.compression.validation.enable': false },
  })
  const client = await BrokerClient.connect(broker.port)
  for (const records of [
    batchOf([valued('before')]),
    gzipped(Buffer.from('this is not gzip'), 3),
    gzipped(gzipSync(Buffer.concat([valued('declared'), valued('surplus')].map(recordOf))), 1),
    batchOf([valued('after')]),
  ]) {
    const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
    const response = await client.send('Produce', 9, { acks: -1, timeoutMs: 5_000, topicData })
    expect(response.responses[0]?.partitionResponses[0]?.errorCode).toBe(0)
  }
  client.close()
})

afterAll(() => broker.close())

describe('stored batches that cannot be read', () => {
  it('are reported by ottla consume, which prints the rest and then fails', async () => {
    const line = `consume t --from start --exit -b ${broker.bootstrapServers}`
    expect(await tool(line.split(' '))).toEqual({
      code: 1,
      stdout: 'before\ndeclared\nafter\n',
      stderr: [
        `ottla: ${JUNK}; going on after it`,
        `ottla: ${SURPLUS}; going on after it`,
        'ottla: not all records could be read\n',
      ].join('\n'),
    })
  })

  it('are reported by kafka-console-consumer', async () => {
    const line = `kafka-console-consumer --topic t --from-beginning --max-messages 3 --bootstrap-server ${broker.bootstrapServers}`
    const { code, stdout, stderr } = await tool(line.split(' '))
    expect([code, stdout]).toEqual([1, 'before\ndeclared\nafter\n'])
    expect(stderr).toContain(JUNK)
    expect((await tool([...line.split(' '), '--skip-message-on-error'])).code).toBe(0)
  })

  it.each([
    ['oldest', ['before', 'declared', 'after'], [JUNK, SURPLUS]],
    ['newest', ['after', 'declared', 'before'], [JUNK, SURPLUS]],
    ['offset:5', ['after'], []],
  ])('are listed by the console, from %s', async (from, values, unreadable) => {
    const cluster = await clusterClient(broker.bootstrapServers)
    onTestFinished(() => cluster.close())
    const page = await recordsData(
      cluster,
      't',
      new URLSearchParams({ from }),
      async () => undefined,
    )
    expect(page.records.map(({ value }) => value?.text)).toEqual(values)
    expect(page.unreadable).toEqual(unreadable)
  })

  it('fail a test that reads the topic', async () => {
    await expect(broker.records('t')).rejects.toThrow('the batch at offset 1 of t-0 cannot be read')
  })
})

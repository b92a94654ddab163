import { expect, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { type BatchToBuild, buildBatch, type RecordToBuild } from '../../src/records/build.ts'
import { BrokerClient } from '../broker-client.ts'

// For tests of topics that validate schemas or limit a backlog.

export const TRANSACTION_SETTINGS = {
  'transaction.state.log.num.partitions': '1',
  'offsets.topic.num.partitions': '1',
}

export function batchOf(
  records: readonly (Buffer | null | Partial<RecordToBuild>)[],
  options: Partial<BatchToBuild> = {},
): Buffer {
  const whole = records.map((each) =>
    each === null || Buffer.isBuffer(each)
      ? { key: null, value: each }
      : { key: null, value: null, ...each },
  )
  return buildBatch({ records: whole, timestampMs: Date.now(), ...options })
}

/** One connection, which sends requests without waiting for earlier ones. */
export class WireProducer {
  readonly client: BrokerClient

  private constructor(client: BrokerClient) {
    this.client = client
  }

  static async connect(port: number, host?: string): Promise<WireProducer> {
    const client = await BrokerClient.connect(port, host)
    onTestFinished(() => client.close())
    return new WireProducer(client)
  }

  /** For a broker or a node of the library. */
  static of({ bootstrapServers }: { readonly bootstrapServers: string }): Promise<WireProducer> {
    const { hostname, port } = new URL(`kafka://${bootstrapServers}`)
    return WireProducer.connect(Number(port), hostname)
  }

  async send(name: string, records: Buffer, index = 0, transactionalId: string | null = null) {
    const topicData = [{ name, partitionData: [{ index, records }] }]
    const request = { transactionalId, acks: -1, timeoutMs: 30_000, topicData }
    const { responses, throttleTimeMs } = await this.client.send('Produce', 9, request)
    return { throttleTimeMs, ...responses[0]!.partitionResponses[0]! }
  }

  async code(...given: Parameters<WireProducer['send']>): Promise<number> {
    return (await this.send(...given)).errorCode
  }

  async createTopic(name: string, settings: Record<string, string>, numPartitions = 1) {
    const configs = Object.entries(settings).map(([key, value]) => ({ name: key, value }))
    const topics = [{ name, numPartitions, replicationFactor: 1, assignments: [], configs }]
    const response = await this.client.send('CreateTopics', 5, { topics, timeoutMs: 30_000 })
    expect(response.topics[0]).toMatchObject({ errorCode: ErrorCode.NONE })
  }

  async configure(resourceName: string, name: string, value: string): Promise<void> {
    const resources = [
      { resourceType: 2, resourceName, configs: [{ name, configOperation: 0, value }] },
    ]
    const request = { resources, validateOnly: false }
    const { responses } = await this.client.send('IncrementalAlterConfigs', 1, request)
    expect(responses[0]).toMatchObject({ errorCode: ErrorCode.NONE })
  }
}

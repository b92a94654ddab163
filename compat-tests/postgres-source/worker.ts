/** A broker that runs connectors, and what they have written. */
import type { KafkaClient } from '../../src/client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../src/client/offsets.ts'
import { Reader } from '../../src/client/reader.ts'
import type { ReceivedRecord } from '../../src/client/received-records.ts'
import { listTopics } from '../../src/client/topics.ts'
import { clusterClient } from '../../test/cluster-client.ts'
import type { BrokerProcess } from '../servers/broker-process.ts'
import { startOttla } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'

export interface Status {
  readonly tasks?: readonly { readonly state: string; readonly trace?: string }[]
}

export class Worker {
  readonly broker: BrokerProcess
  readonly client: KafkaClient
  readonly #url: string

  constructor(broker: BrokerProcess, client: KafkaClient, port: number) {
    this.broker = broker
    this.client = client
    this.#url = `http://127.0.0.1:${port}/connectors`
  }

  async create(config: Readonly<Record<string, string>>): Promise<void> {
    const headers = { 'content-type': 'application/json' }
    const request = { method: 'PUT', headers, body: JSON.stringify(config) }
    const response = await fetch(`${this.#url}/${config['name']}/config`, request)
    if (!response.ok) throw new Error(await response.text())
  }

  async restart(name: string): Promise<void> {
    await fetch(`${this.#url}/${name}/restart?includeTasks=true`, { method: 'POST' })
  }

  async remove(name: string): Promise<void> {
    await fetch(`${this.#url}/${name}`, { method: 'DELETE' })
  }

  /** Undefined unless the task has failed. */
  async failureOf(name: string): Promise<string | undefined> {
    const status = (await (await fetch(`${this.#url}/${name}/status`)).json()) as Status
    return status.tasks?.find(({ state }) => state === 'FAILED')?.trace
  }

  async topics(): Promise<string[]> {
    return (await listTopics(this.client)).map(({ name }) => name)
  }

  /** Below this offset, all of a topic with one partition is committed or aborted. */
  async endOf(topic: string): Promise<number> {
    if (!(await this.topics()).includes(topic)) return 0
    const question = { topic, partition: 0, time: OffsetTime.latest }
    return (await listOffsets(this.client, [question], 'read_committed'))[0]?.offset ?? 0
  }

  /** Returns the committed records. */
  async read(topic: string, offset = 0): Promise<ReceivedRecord[]> {
    const endOffset = await this.endOf(topic)
    if (endOffset <= offset) return []
    const reader = new Reader(this.client, {
      isolation: 'read_committed',
      reset: 'earliest',
      maxWaitMs: 0,
    })
    reader.assign([{ topic, partition: 0, offset, endOffset }])
    const records: ReceivedRecord[] = []
    while (!reader.isAtEnd) for (const record of await reader.next(1000)) records.push(record)
    return records
  }

  async dispose(): Promise<void> {
    this.client.close()
    await this.broker.stop()
    await this.broker.dispose()
  }
}

export async function startWorker(): Promise<Worker> {
  const port = await freePort()
  const broker = await startOttla({ 'ottla.connect.port': `${port}` })
  await until('the REST API answers', () =>
    fetch(`http://127.0.0.1:${port}/connectors`).then(
      ({ ok }) => ok,
      () => false,
    ),
  )
  return new Worker(broker, await clusterClient(broker.address, { timeoutMs: 60_000 }), port)
}

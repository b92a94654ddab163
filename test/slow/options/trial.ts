// One start of an entry with some options, and the clients with which probes look at it.
import { type Admin, Kafka, type KafkaConfig, logLevel, Partitioners } from 'kafkajs'
import { expect } from 'vitest'
import { connected } from '../../connected.ts'
import { filesBelow } from '../../live-folder.ts'
import type { Ended } from '../../unit/cli/process.ts'
import type { Entry, Place, Started } from './entries.ts'

export const RECORD = 'a record to look for'

export class Trial {
  /** What every client needs, such as a login. */
  access: Partial<KafkaConfig> = {}
  #ended: Promise<Ended> | undefined

  constructor(
    readonly entry: Entry,
    readonly place: Place,
    readonly started: Started,
    readonly startAgain: () => Promise<Trial>,
  ) {}

  kafka(more: Partial<KafkaConfig> = {}): Kafka {
    const patient = { connectionTimeout: 30_000, authenticationTimeout: 30_000 }
    const { brokers } = this.started
    return new Kafka({ brokers, logLevel: logLevel.NOTHING, ...patient, ...this.access, ...more })
  }

  admin(more: Partial<KafkaConfig> = {}): Promise<Admin> {
    return connected(this.kafka(more).admin())
  }

  /** Resolves to the answer of each node, to a client that knows only its address and never retries. */
  ofEach<T>(ask: (admin: Admin) => Promise<T>, more: Partial<KafkaConfig> = {}) {
    expect(this.started.brokers).toHaveLength(this.entry.nodes)
    const answerOf = (broker: string) =>
      this.admin({ brokers: [broker], retry: { retries: 0 }, ...more }).then(ask)
    return Promise.all(this.started.brokers.map((it) => answerOf(it).catch(String)))
  }

  each<T>(value: T): T[] {
    return Array(this.entry.nodes).fill(value)
  }

  async nodeIds(): Promise<number[]> {
    const { brokers } = await (await this.admin()).describeCluster()
    return brokers.map(({ nodeId }) => nodeId).sort()
  }

  /** Resolves to the value that each node has for a key. */
  async valuesOf(key: string): Promise<(string | undefined)[]> {
    const admin = await this.admin()
    const valueAt = async (id: number) => {
      const resources = [{ type: 4, name: String(id), configNames: [key] }]
      const answer = await admin.describeConfigs({ resources, includeSynonyms: false })
      return answer.resources[0].configEntries[0]?.configValue
    }
    return Promise.all((await this.nodeIds()).map(valueAt))
  }

  /** Creates a topic, and resolves to its partitions. */
  async create(topic: string, fields: object = {}) {
    const admin = await this.admin()
    await admin.createTopics({ topics: [{ topic, ...fields }], waitForLeaders: false })
    const partitions = async () => (await admin.fetchTopicMetadata({ topics: [topic] })).topics
    await expect
      .poll(() => this.ofEach((it) => it.listTopics()))
      .toEqual(this.each(expect.arrayContaining([topic])))
    return (await partitions())[0].partitions
  }

  producer() {
    return connected(this.kafka().producer({ createPartitioner: Partitioners.DefaultPartitioner }))
  }

  /** Writes what chaos, the check and the disks need to show anything, and stops the nodes. */
  end(): Promise<Ended> {
    this.#ended ??= this.#write().then(() => this.started.stop())
    return this.#ended
  }

  async output(): Promise<string> {
    const { stdout, stderr } = await this.end()
    return stdout + stderr
  }

  /** Resolves to the log of each node of `ottla cluster`, or else to the one log of all nodes. */
  async logs(): Promise<string[]> {
    const { stdout } = await this.end()
    const files = filesBelow(this.place.folder).filter((it) => /node-\d+\/[^/]+\.log$/.test(it))
    return files.length === 0 ? [stdout] : files.map((it) => this.place.read(it))
  }

  /** Resolves to the files in which the nodes have left `RECORD`. */
  async filesWithRecord(): Promise<string[]> {
    await this.end()
    return filesBelow(this.place.folder).filter((it) => this.place.read(it).includes(RECORD))
  }

  async #write(): Promise<void> {
    const producer = await this.producer()
    const send = (topic: string, acks: number, value = 'tea') =>
      producer.send({ topic, acks, messages: [{ partition: 0, value }] })
    await this.create('kept', { numPartitions: 1, replicationFactor: this.entry.nodes })
    for (let count = 0; count < 12; count++) await send('kept', -1, RECORD)
    for (const topic of ['meant', 'careless']) {
      await this.create(topic)
      for (const acks of [-1, 0, -1]) await send(topic, acks)
    }
  }
}

import { expect } from 'vitest'
import type { EmbeddedBroker, StartBrokerOptions } from '../../../../src/embed/contract/contract.ts'
import { type ConnectOptions, type Version, WireClient } from './wire-client.ts'

/** With one partition all messages are in order, so a later one shows that none is missing. */
export const WITH_MQTT = {
  mqtt: true,
  topics: [{ name: 'mqtt', partitions: 1, configs: { 'max.message.bytes': 8 * 1024 * 1024 } }],
} as const satisfies StartBrokerOptions

let stages = 0

/** The clients of one test, with client ids and topics of their own on a shared broker. */
export class Stage {
  readonly broker: EmbeddedBroker
  readonly version: Version
  readonly port: number
  /** A client id, and the first level of the topics. */
  readonly name = `t${++stages}`
  readonly #clients: WireClient[] = []

  constructor(broker: EmbeddedBroker, version: Version) {
    this.broker = broker
    this.version = version
    this.port = Number(new URL(broker.mqttUrl ?? '').port)
  }

  topic(levels = 'a'): string {
    return `${this.name}/${levels}`
  }

  /** Has sent nothing yet. */
  async open(version = this.version): Promise<WireClient> {
    const client = await WireClient.open(this.port, version)
    this.#clients.push(client)
    return client
  }

  async client(options: ConnectOptions = {}, version = this.version): Promise<WireClient> {
    const client = await this.open(version)
    const clientId = `${this.name}c${this.#clients.length}`
    expect(await client.connect({ clientId, ...options })).toBe(0)
    return client
  }

  /** Always the same client id, with a session that outlasts the connection. */
  persistent({ properties, ...options }: ConnectOptions = {}): Promise<WireClient> {
    const lasting = { sessionExpiryInterval: 86_400, ...properties }
    return this.client({ clientId: this.name, clean: false, properties: lasting, ...options })
  }

  /** Gets all topics of the stage, with their own QoS. */
  async watcher(options?: ConnectOptions): Promise<WireClient> {
    const client = await this.client(options)
    expect(await client.subscribe(this.topic('#'))).toEqual([2])
    return client
  }

  /** Publishes a message, which must be the next one that the client gets. */
  async getsNothing(client: WireClient, topic = this.topic()): Promise<void> {
    await (await this.client()).publish(topic, 'marker')
    const { payload, messageId = 0, qos } = await client.next('publish')
    expect(String(payload)).toBe('marker')
    if (qos === 1) client.send({ cmd: 'puback', messageId })
  }

  close(): void {
    for (const { socket } of this.#clients) socket.destroy()
  }
}

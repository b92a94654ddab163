import type { KafkaClient } from '../../../../client/kafka-client.ts'
import type { Publisher } from '../../../../client/publisher.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import { OWN_TOPICS } from '../../../../config/own-topics.ts'
import type { Logger } from '../../../../env/env.ts'
import { pause } from '../../../../env/pause.ts'
import { REWRITTEN } from '../../../../services/state/encrypted-topics.ts'
import { IndexedTopic } from '../../../../services/state/indexed-topic.ts'
import { HubError } from '../hub-error.ts'
import {
  type Device,
  type DeviceSession,
  decodeStored,
  encodeStored,
  type StoredValues,
  type Twin,
} from './stored.ts'

/** A listener that is told of the changes made by any node, in the order of the log. */
export interface StoreListener {
  deviceChanged(deviceId: string): void
  sessionChanged(deviceId: string): void
  /** The twin is passed as a function, because it is large and parsed only when needed. */
  twinChanged(deviceId: string, twin: () => Twin | undefined): void
}

type Kind = keyof StoredValues
/** Returns the next value, null to delete it, or undefined to leave it. */
type Decide<Value> = (current: Value | undefined) => Value | null | undefined

const MAX_ATTEMPTS = 50

/**
 * The state of the hub, in a compacted topic with the key index. A change is a conditional append,
 * so that nodes change different devices side by side. Devices and sessions are also in memory;
 * twins are read by key.
 */
export class Store {
  readonly #client: KafkaClient
  readonly #listener: StoreListener
  readonly #topic: IndexedTopic
  readonly #devices = new Map<string, Device>()
  readonly #sessions = new Map<string, DeviceSession>()
  /** The last change in progress, by key. */
  readonly #changes = new Map<string, Promise<unknown>>()
  #sortedIds: readonly string[] | undefined

  constructor(client: KafkaClient, publisher: Publisher, logger: Logger, listener: StoreListener) {
    this.#client = client
    this.#listener = listener
    this.#topic = new IndexedTopic({
      client,
      publisher,
      logger,
      clock: client.world.clock,
      topic: OWN_TOPICS.devices.name,
      begin: () => this.#clear(),
      apply: (records) => {
        for (const record of records) this.#apply(record)
      },
    })
  }

  /** Reads all changes made so far into memory. It must be called before any other method. */
  catchUp(): Promise<void> {
    return this.#topic.catchUp()
  }

  get deviceCount(): number {
    return this.#devices.size
  }

  /** The ids of all devices, sorted by their UTF-16 code units. */
  get deviceIds(): readonly string[] {
    this.#sortedIds ??= [...this.#devices.keys()].sort()
    return this.#sortedIds
  }

  device(deviceId: string): Device | undefined {
    return this.#devices.get(deviceId)
  }

  session(deviceId: string): DeviceSession | undefined {
    const session = this.#sessions.get(deviceId)
    return session?.generationId === this.device(deviceId)?.generationId ? session : undefined
  }

  /** Reads the current value of a key from the partition's leader, not from memory. */
  async read<Of extends Kind>(kind: Of, id: string): Promise<StoredValues[Of] | undefined> {
    const { records } = await this.#topic.latest(Buffer.from(`${kind}/${id}`))
    return decodeStored(records[0]?.value)
  }

  /**
   * Stores what `decide` returns, and resolves to the value from then on. `decide` is called again
   * if another node was faster. What it throws is passed on.
   */
  change<Of extends Kind>(
    kind: Of,
    id: string,
    decide: Decide<StoredValues[Of]>,
  ): Promise<StoredValues[Of] | undefined> {
    const key = `${kind}/${id}`
    const run = () => this.#change(key, decide)
    const change = this.#changes.get(key)?.then(run, run) ?? run()
    const forget = () => this.#changes.get(key) === change && this.#changes.delete(key)
    this.#changes.set(key, change)
    change.then(forget, forget)
    return change
  }

  /** Resolves when the changes in progress have ended. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#changes.values())
  }

  close(): void {
    this.#topic.close()
  }

  async #change<Value extends object>(name: string, decide: Decide<Value>) {
    const { clock, random } = this.#client.world
    const key = Buffer.from(name)
    for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
      const { records, expectedOffset } = await this.#topic.latest(key)
      const current = decodeStored<Value>(records[0]?.value)
      const next = decide(current)
      if (next === undefined) return current
      const result = await this.#topic.replace({
        key,
        expectedOffset,
        value: next && encodeStored(next),
      })
      if (result !== 'conflict') return next ?? undefined
      await pause(clock, random.below(4 * attempt))
    }
    throw new HubError('ThrottlingException', `too many others are changing ${name}`)
  }

  #apply({ key, value, headers }: ReceivedRecord): void {
    const [kind, id = ''] = key?.toString().split('/') ?? []
    // A device must not get its last change of desired properties again.
    const isChange = !headers.some((header) => header.key === REWRITTEN)
    if (kind === 'twin' && isChange) this.#listener.twinChanged(id, () => decodeStored(value))
    if (kind === 'session') {
      setOrDelete(this.#sessions, id, decodeStored(value))
      this.#listener.sessionChanged(id)
    }
    if (kind === 'device') {
      this.#sortedIds = undefined
      setOrDelete(this.#devices, id, decodeStored(value))
      this.#listener.deviceChanged(id)
    }
  }

  #clear(): void {
    const ids = this.deviceIds
    this.#sortedIds = undefined
    this.#devices.clear()
    this.#sessions.clear()
    for (const id of ids) this.#listener.deviceChanged(id)
  }
}

function setOrDelete<Value>(map: Map<string, Value>, key: string, value: Value | undefined): void {
  if (value === undefined) map.delete(key)
  else map.set(key, value)
}

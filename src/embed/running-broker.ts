import { ErrorCode, errorName } from '#protocol'
import { hostPort } from '../base/host-port.ts'
import type { BrokerContext } from '../broker/api/request-context.ts'
import type { Broker } from '../broker/broker.ts'
import { unlessRefused } from '../broker/group/unless-refused.ts'
import { OFFSETS_TOPIC } from '../config/internal-topics.ts'
import type { Clock } from '../env/env.ts'
import type { RunningServices } from '../launch/service-host.ts'
import type {
  BrokerClock,
  BrokerEvents,
  EmbeddedBroker,
  FlightRecorder,
  GroupSnapshot,
  GroupSpec,
  GroupState,
  NewTopic,
  ReadOptions,
  StoredRecord,
  WaitForRecordsOptions,
  WaitOptions,
} from './contract.ts'
import { durationMs } from './duration.ts'
import { Events } from './events.ts'
import { groupText, tailText } from './failure-text.ts'
import type { FaultRules } from './faults/fault-rules.ts'
import type { Instruments } from './instruments.ts'
import type { Launch } from './launch.ts'
import { RecordReader } from './record-reader.ts'
import { addressesOf } from './service-options.ts'
import { createTopics } from './topics.ts'
import { type Condition, until } from './until.ts'

const CONSUMER_GROUP_STATES = {
  Empty: 'Empty',
  Assigning: 'PreparingRebalance',
  Reconciling: 'CompletingRebalance',
  Stable: 'Stable',
} as const

export const GROUP_STATES: readonly GroupState[] = [
  'Empty',
  'PreparingRebalance',
  'CompletingRebalance',
  'Stable',
  'Dead',
]

export interface RunningBrokerParts {
  readonly broker: Broker
  /** Started `broker`, and may be able to restart it with other data. */
  readonly launch: Launch
  readonly instruments: Instruments
  readonly host: string
  /** PEM certificate that clients must trust. */
  readonly ca?: string | undefined
  readonly services?: RunningServices | undefined
}

/** The implementation of `EmbeddedBroker`. */
export class RunningBroker implements EmbeddedBroker {
  readonly bootstrapServers: string
  readonly brokers: string[]
  readonly host: string
  readonly port: number
  readonly ca?: string
  readonly clock: BrokerClock
  readonly faults: FaultRules
  readonly recorder: FlightRecorder
  readonly #launch: Launch
  readonly #services: RunningServices | undefined
  readonly #machineClock: Clock
  readonly #events = new Events()
  #broker: Broker
  #reader: RecordReader
  #restored: Promise<void> = Promise.resolve()
  #closed: Promise<void> | undefined

  constructor(parts: RunningBrokerParts) {
    const { broker, launch, instruments, host } = parts
    const { clock, machineClock } = instruments
    this.faults = instruments.faults
    this.recorder = instruments.recorder
    this.host = host
    this.port = launch.port
    if (parts.ca !== undefined) this.ca = parts.ca
    this.bootstrapServers = hostPort(host, this.port)
    this.brokers = [this.bootstrapServers]
    this.#launch = launch
    this.#services = parts.services
    Object.assign(this, addressesOf(parts.services?.urls ?? {}))
    this.#machineClock = machineClock
    this.clock = {
      now: () => clock.now(),
      freeze: () => clock.freeze(),
      resume: () => clock.resume(),
      advance: async (duration) => clock.advance(durationMs(duration)),
    }
    this.#broker = broker
    this.#reader = this.#listenTo(broker)
  }

  #listenTo(broker: Broker): RecordReader {
    broker.context.metadata.subscribe((_image, delta) => {
      for (const { name, partitions } of delta.created) {
        this.#events.emit('topicCreated', { topic: name, partitions: partitions.length })
      }
      for (const { name } of delta.deleted) this.#events.emit('topicDeleted', { topic: name })
    })
    broker.failed.then((error) => this.#events.emit('failed', { error }))
    return new RecordReader(broker.context, this)
  }

  get clusterId(): string {
    return this.#context.metadata.current.clusterId
  }

  get #context(): BrokerContext {
    return this.#broker.context
  }

  #requireOpen(): void {
    if (this.#closed !== undefined) throw new Error('the broker is closed')
  }

  snapshot(): Buffer {
    return this.#launch.snapshot()
  }

  restore(snapshot: Buffer): Promise<void> {
    // Restores run one after another, and fail once the broker is closed.
    const restored = this.#restored.then(() => this.#restore(snapshot))
    this.#restored = restored.then(goOn, goOn)
    return restored
  }

  async #restore(snapshot: Buffer): Promise<void> {
    this.#requireOpen()
    this.#broker = await this.#launch.restart(this.#broker, snapshot)
    this.#services?.restored()
    this.#reader = this.#listenTo(this.#broker)
  }

  async createTopics(topics: readonly NewTopic[]): Promise<void> {
    this.#requireOpen()
    await createTopics(this.#context, topics)
  }

  /** Creates groups by committing their offsets. The topics must exist. */
  async createGroups(groups: readonly GroupSpec[]): Promise<void> {
    for (const { groupId, offsets } of groups) {
      await this.#context.groups.coordinatorOf(groupId)
      const codes = await this.#context.groups.commitOffsets({
        groupId,
        memberId: '',
        groupInstanceId: null,
        clientHost: '',
        generation: -1,
        knowsGroupIdNotFound: true,
        retentionTimeMs: -1,
        offsets: offsets.map(({ topic, partition, offset }) => ({
          topic,
          topicId: this.#topicIdOf(topic, partition),
          partition,
          offset,
          leaderEpoch: -1,
          metadata: '',
        })),
      })
      const code = codes.find((each) => each !== ErrorCode.NONE)
      if (code !== undefined) {
        throw new Error(`offsets of group ${groupId} cannot be committed: ${errorName(code)}`)
      }
    }
  }

  async reset(): Promise<void> {
    this.#requireOpen()
    await this.#context.controller.removeEverything()
    await this.prepareGroups()
  }

  /** Creates the topic of committed offsets, so that the first consumer need not wait for it. */
  async prepareGroups(): Promise<void> {
    await this.#context.controller.topics.ensureInternalTopic(OFFSETS_TOPIC)
  }

  async records(topic: string, options: ReadOptions = {}): Promise<StoredRecord[]> {
    this.#requireOpen()
    return this.#reader.read(topic, options)
  }

  async waitForRecords(
    topic: string,
    options: WaitForRecordsOptions = {},
  ): Promise<StoredRecord[]> {
    const { count = 1, where = () => true } = options
    const reading = { limit: Number.POSITIVE_INFINITY, ...options }
    let all: readonly StoredRecord[] = []
    return this.#until(options.timeoutMs, {
      probe: async () => {
        all = this.#exists(topic) ? await this.#reader.read(topic, reading) : []
        const found = all.filter(where)
        return found.length >= count ? found : undefined
      },
      complaint: () => {
        const found = all.filter(where).length
        const state = this.#exists(topic) ? tailText(all) : 'there is no such topic'
        return `${found} of ${count} records arrived in ${topic}; ${state}`
      },
    })
  }

  async waitForGroup(
    groupId: string,
    state: GroupState,
    options: WaitOptions = {},
  ): Promise<GroupSnapshot> {
    let last: GroupSnapshot | undefined
    return this.#until(options.timeoutMs, {
      probe: async () => {
        last = await this.#group(groupId)
        if (last === undefined && state === 'Dead' && !(await this.#isListed(groupId))) {
          return { groupId, state, protocolType: '', members: [] }
        }
        return last?.state === state ? last : undefined
      },
      complaint: () => `group ${groupId} is not ${state}; ${groupText(last)}`,
    })
  }

  async caughtUp(
    groupId: string,
    options: WaitOptions & { readonly topic?: string } = {},
  ): Promise<void> {
    let lag: readonly string[] = []
    await this.#until(options.timeoutMs, {
      probe: async () => {
        lag = await this.#lagOf(groupId, options.topic)
        return lag.length === 0 ? true : undefined
      },
      complaint: () => `group ${groupId} has not caught up: ${lag.join(', ')}`,
    })
  }

  on<Name extends keyof BrokerEvents>(
    name: Name,
    listener: (event: BrokerEvents[Name]) => void,
  ): () => void {
    return this.#events.on(name, listener)
  }

  close(): Promise<void> {
    this.#closed ??= this.#restored
      .then(() => this.#services?.close())
      .then(() => this.faults.release(this.#broker.stop()))
      .then(() => this.#events.emit('closed', {}))
    return this.#closed
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Waits for a condition. Fails when the broker closes. */
  #until<Value>(timeoutMs: number | undefined, { probe, complaint }: Condition<Value>) {
    return until<Value>(this.#machineClock, timeoutMs, {
      complaint,
      probe: async () => {
        this.#requireOpen()
        return probe()
      },
    })
  }

  /** Describes the partitions that the group has not fully committed; empty if it has caught up. */
  async #lagOf(groupId: string, topic: string | undefined): Promise<string[]> {
    const committed = await unlessRefused(this.#context.groups.allCommittedOffsets(groupId))
    const names = topic === undefined ? (committed ?? []).map((each) => each.topic) : [topic]
    if (names.length === 0) return ['it has no committed offsets']
    if (topic !== undefined && !this.#exists(topic)) return [`there is no topic ${topic}`]
    const lag: string[] = []
    for (const name of names) {
      const offsets = new Map(
        committed
          ?.find((each) => each.topic === name)
          ?.partitions.map(({ partition, committed: { offset } }) => [partition, offset]),
      )
      for (const [partition, end] of this.#reader.endOffsets(name).entries()) {
        const offset = offsets.get(partition) ?? 0
        if (offset < end && (await this.#reader.hasRecordFrom(name, partition, offset))) {
          lag.push(`${name}-${partition} at ${offset} of ${end}`)
        }
      }
    }
    return lag
  }

  /**
   * Describes a group of the consumer protocol (KIP-848), with the state names of the classic one.
   */
  async #consumerGroup(groupId: string): Promise<GroupSnapshot | undefined> {
    const group = await unlessRefused(this.#context.groups.describeConsumer(groupId))
    if (group === undefined) return undefined
    return {
      groupId,
      state: CONSUMER_GROUP_STATES[group.state],
      protocolType: 'consumer',
      members: group.members.map(({ memberId, instanceId, clientId }) => ({
        memberId,
        groupInstanceId: instanceId,
        clientId,
      })),
    }
  }

  async #group(groupId: string): Promise<GroupSnapshot | undefined> {
    const group = await unlessRefused(this.#context.groups.describe(groupId))
    if (group === undefined) return this.#consumerGroup(groupId)
    return {
      groupId,
      state: GROUP_STATES.find((state) => state === group.state) ?? 'Dead',
      protocolType: group.protocolType,
      members: group.members.map(({ memberId, groupInstanceId, clientId }) => ({
        memberId,
        groupInstanceId,
        clientId,
      })),
    }
  }

  async #isListed(groupId: string): Promise<boolean> {
    const groups = await unlessRefused(this.#context.groups.list())
    return groups === undefined || groups.some((group) => group.groupId === groupId)
  }

  #exists(topic: string): boolean {
    return this.#context.metadata.current.topicsByName.has(topic)
  }

  #topicIdOf(topic: string, partition: number): string {
    const image = this.#context.metadata.current.topicsByName.get(topic)
    if (image === undefined) throw new Error(`there is no topic ${topic}`)
    if (image.partitions[partition] === undefined) {
      throw new Error(`there is no partition ${partition} of topic ${topic}`)
    }
    return image.topicId
  }
}

/** Ignores the outcome, which the caller of `restore` receives. */
function goOn(): void {}

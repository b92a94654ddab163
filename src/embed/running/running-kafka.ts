import { durationMs } from '../../base/duration.ts'
import { expectBlockingCalls } from '../../env/node/process/starvation.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { endOfTurn, within } from '../../env/pause.ts'
import type { Restoring } from '../../services/service.ts'
import type {
  BrokerEvents,
  ClearRecordsOptions,
  EmbeddedKafka,
  FaultWait,
  Finding,
  FlightRecorder,
  GetOptions,
  GroupOffset,
  GroupSnapshot,
  GroupState,
  HistoryOptions,
  NeededAcl,
  NewRecord,
  NewTopic,
  ProduceOptions,
  ReadOptions,
  RecordPosition,
  Reports,
  ResetOptions,
  ResettableClock,
  StartOptions,
  StoredRecord,
  WaitForConsumerOptions,
  WaitForIdleOptions,
  WaitForRecordsOptions,
  WaitOptions,
} from '../contract/contract.ts'
import { Events } from '../contract/events.ts'
import type { GatewayAccess } from '../contract/gateway-call.ts'
import { type Subscriptions, subscriptionsAt } from '../contract/subscriptions.ts'
import type { FaultRules } from '../faults/fault-rules.ts'
import type { Init } from '../init/init-host.ts'
import type { ChaosAndCheck } from '../instruments/chaos-and-check.ts'
import type { Instruments } from '../instruments/instruments.ts'
import { addressesOf, envOf } from '../options/service-options.ts'
import { CLOCK, checkingCalls, SUBSCRIPTIONS } from '../options/signatures.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import { createGroup } from '../view/groups.ts'
import { nodesInProcess } from '../view/nodes-in-process.ts'
import { allServed, createTopics } from '../view/topics.ts'
import { WAIT_FOR_NO_RECORD, type WaitForNoRecord } from '../waits/idle-rule.ts'
import { ReadyConsumers } from '../waits/ready-consumers.ts'
import { type Probes, Waits } from '../waits/waits.ts'
import { groupOffsets, setGroupOffsets } from './group-offsets.ts'
import { fill } from './init-option.ts'
import { localProbes } from './local-probes.ts'
import type { NodesHere } from './nodes-here.ts'
import { watchRefusals } from './refusals-of-like.ts'
import type { RunningNode } from './running-node.ts'
import { TopicRecords } from './topic-records.ts'

/** How long a reset or a restore waits for the services. */
const SERVICES_MS = 10_000

/** The topics, the groups and the init file that were given at the start. */
export interface Declared extends Pick<StartOptions, 'topics' | 'groups'> {
  readonly init: Init | undefined
}

export interface KafkaParts {
  /** The nodes, which are ready. */
  readonly here: NodesHere
  readonly instruments: Instruments
  readonly declared: Declared
  readonly host: string
  readonly access: GatewayAccess
}

export abstract class RunningKafka implements EmbeddedKafka, Reports {
  abstract readonly bootstrapServers: string
  abstract readonly brokers: string[]
  abstract readonly clusterId: string
  readonly ca?: string
  readonly clock: ResettableClock
  readonly faults: FaultRules
  readonly recorder: FlightRecorder
  readonly subscriptions: Subscriptions
  // These fields are private, so that a test runner that prints this object omits the nodes.
  readonly #here: NodesHere
  readonly #view: ClusterView
  readonly #envOf: () => Record<string, string>
  readonly #records: TopicRecords
  readonly #instruments: Instruments
  readonly #consumers: ReadyConsumers
  readonly #probes: Probes
  readonly #waits: Waits
  readonly #events = new Events()
  readonly #declared: Declared
  readonly #chaosAndCheck: ChaosAndCheck | undefined
  readonly #refusals: () => string
  #closed: Promise<void> | undefined

  constructor({ here, instruments, declared, access }: KafkaParts) {
    const { clock, faults, recorder, chaosAndCheck } = instruments
    const { view } = here
    const { config } = view.running[0] ?? view.newest
    const { serviceUrls: urls, registryUrls } = here
    Object.assign(this, addressesOf(urls, config))
    this.#envOf = () => envOf(this.bootstrapServers, urls, registryUrls, config)
    for (const node of here.nodes) {
      node.onBroker(({ failed }) => failed.then((error) => this.#events.emit('failed', { error })))
    }
    this.#here = here
    this.#view = view
    this.#declared = declared
    this.#chaosAndCheck = chaosAndCheck
    this.#refusals = watchRefusals(here.nodes)
    this.#instruments = instruments
    this.#consumers = new ReadyConsumers(view, instruments.consumers)
    this.#records = new TopicRecords(view, clock, this.#consumers, instruments)
    this.#probes = localProbes(view, this.#records, this.#consumers, instruments)
    this.#waits = new Waits(view.clock, this.#probes)
    this.faults = faults
    this.recorder = recorder
    if (access.ca !== undefined) this.ca = access.ca
    const httpUrl = () => {
      view.requireOpen()
      return here.nodes.find((it) => it.status === 'running' && it.isBroker)?.services?.urls.http
    }
    const { adopt: _, ...subscriptions } = subscriptionsAt(httpUrl, {
      ...access,
      evadesMocks: true,
    })
    this.subscriptions = subscriptions
    this.clock = {
      now: () => clock.now(),
      freeze: () => clock.freeze(),
      resume: () => clock.resume(),
      reset: () => clock.reset(),
      advance: async (duration) => {
        await clock.advance(durationMs(duration))
        await view.replicated()
      },
    }
    checkingCalls(this.subscriptions, SUBSCRIPTIONS)
    checkingCalls(this.clock, CLOCK)
  }

  /** Returns the chaos and the check of a broker, for the admin port. */
  static chaosAndCheckOf(kafka: EmbeddedKafka): ChaosAndCheck | undefined {
    return #chaosAndCheck in kafka ? kafka.#chaosAndCheck : undefined
  }

  /** Returns the nodes of a broker or a cluster, for the admin port. */
  static nodesOf(kafka: EmbeddedKafka): readonly RunningNode[] {
    return #here in kafka ? kafka.#here.nodes : []
  }

  /** Returns the view of all nodes of a broker or a cluster, for the admin port. */
  static viewOf(kafka: EmbeddedKafka): ClusterView {
    if (#view in kafka) return kafka.#view
    throw new TypeError('this broker does not run here')
  }

  /** Returns what the waits of `connectBroker` ask, for the admin port. */
  static probesOf(kafka: EmbeddedKafka): Probes {
    if (#probes in kafka) return kafka.#probes
    throw new TypeError('this broker does not run here')
  }

  /** Returns the fault rules with their numbers, for the admin port. */
  static faultsOf(kafka: EmbeddedKafka): FaultRules {
    if (#instruments in kafka) return kafka.#instruments.faults
    throw new TypeError('this broker does not run here')
  }

  get env(): Record<string, string> {
    // The variables may be meant for spawnSync.
    expectBlockingCalls()
    return this.#envOf()
  }

  protected get view(): ClusterView {
    return this.#view
  }

  protected get consumers(): ReadyConsumers {
    return this.#consumers
  }

  protected get events(): Events {
    return this.#events
  }

  /** Called when `reset` has deleted all data. */
  protected async emptied(): Promise<void> {}

  protected stopNodes(): Promise<void> {
    return this.#here.stop('in order')
  }

  createTopics(topics: readonly NewTopic[]): Promise<void> {
    return createTopics(this.#view, topics)
  }

  async reset(options: ResetOptions = {}): Promise<void> {
    const view = this.#view
    view.requireOpen()
    const { topics = [], groups = [], init: before } = options.declared ? this.#declared : {}
    // The files are read first, so that a mistake in an edited one deletes nothing.
    const init = await before?.reread()
    if (options.faults) {
      this.faults.reset()
      // Requests held by a fault run first, so that what they store is deleted too.
      await endOfTurn(view.clock)
    }
    if (options.clock) await this.clock.reset()
    // Wait for resources that the services are still creating, which would outlive the reset.
    await this.servicesDeclared()
    const refill = async () => {
      await view.change(({ controller }) => controller.removeEverything())
      for (const { controller } of view.running) controller.topics.deletedNames.clear()
      this.#instruments.resets.noteReset(this.#here.nodes.length)
      this.#instruments.reset()
      await this.emptied()
      await createTopics(view, topics)
      await fill(view, this.clock, init)
      for (const group of groups) await createGroup(view, group)
    }
    // Neither clients nor services may come first, and create a declared topic with the defaults.
    await (options.declared ? this.#here.hold.during(refill) : refill())
    await this.restoreServices({ withWebhooks: options.declared === true })
    // Otherwise the topics are gone, and `produce` waits when it has created one.
    if (options.declared) await this.#consumers.ofGroups()
    if (options.recorder) this.recorder.clear()
  }

  clearRecords(options?: ClearRecordsOptions): Promise<void> {
    return this.#waits.clearRecords(options)
  }

  /** Tells the services that the data is replaced. Resolves when what they declare exists. */
  protected async restoreServices(how: Restoring): Promise<void> {
    await Promise.all(this.#here.services.map((services) => services.restored(how)))
    await this.servicesDeclared()
    await allServed(this.#view)
  }

  /** Resolves when no running node is still creating the resources in its configuration. */
  protected async servicesDeclared(): Promise<void> {
    const running = this.#here.nodes.filter(({ state }) => state === 'running')
    const declared = Promise.all(running.map(({ services }) => services?.declared()))
    const late = `after ${SERVICES_MS} ms: the declared streams, topics or subscriptions do not exist`
    await this.faults.sparingServices(() =>
      within(this.#view.clock, SERVICES_MS, declared, () => Promise.reject(new Error(late))),
    )
  }

  produce(
    topic: string,
    records: readonly (NewRecord | string | Uint8Array)[],
    options: ProduceOptions = {},
  ): Promise<RecordPosition[]> {
    this.#chaosAndCheck?.check?.noteLibrary(topic, 'wrote')
    return this.#records.produce(topic, records, options)
  }

  records(topic: string, options: ReadOptions = {}): Promise<StoredRecord[]> {
    return this.#reading(topic).records(topic, options)
  }

  async get(topic: string, key: unknown, options: GetOptions = {}) {
    const [latest] = await this.#reading(topic).ofKey('get', topic, key, options)
    return latest?.value === null ? undefined : latest
  }

  history(topic: string, key: unknown, options: HistoryOptions = {}): Promise<StoredRecord[]> {
    return this.#reading(topic).ofKey('history', topic, key, options)
  }

  async waitForRecords(
    topic: string,
    options: WaitForRecordsOptions = {},
  ): Promise<StoredRecord[]> {
    return this.#waits.forRecords(topic, options)
  }

  /** Tells the check that the test reads a topic, and returns the means to do so. */
  #reading(topic: string): TopicRecords {
    this.#chaosAndCheck?.check?.noteLibrary(topic, 'read')
    return this.#records
  }

  async findings(): Promise<Finding[]> {
    const { findings, notes } = await requireCheck('findings', this.#chaosAndCheck).fetch()
    notes.forEach(warn)
    return [...findings]
  }

  neededAcls(): NeededAcl[] {
    return requireCheck('neededAcls', this.#chaosAndCheck).check?.neededAcls() ?? []
  }

  chaos(): ReturnType<Reports['chaos']> {
    return this.#chaosAndCheck?.chaosReport()
  }

  explain(): string {
    const texts = [...this.#waits.unfinished, this.#refusals(), this.#chaosAndCheck?.explainChaos()]
    return texts.filter(Boolean).join('\n')
  }

  async sql<Row = Record<string, unknown>>(query: string): Promise<Row[]> {
    this.#view.requireOpen()
    const { queryTopics } = await import('../records/topic-queries.ts')
    // The cast trusts the caller, who alone knows what the query returns.
    return (await queryTopics(nodesInProcess(this.#view), query)) as Row[]
  }

  waitForGroup(groupId: string, state: GroupState, options?: WaitOptions): Promise<GroupSnapshot> {
    return this.#waits.forGroup(groupId, state, options)
  }

  waitForConsumer(topic: string, options?: WaitForConsumerOptions): Promise<void> {
    return this.#waits.forConsumer(topic, options)
  }

  waitForIdle(options?: WaitForIdleOptions): Promise<void> {
    return this.#waits.forIdle(options)
  }

  waitForFault(...given: Parameters<FaultWait['waitForFault']>): Promise<void> {
    return this.#waits.forFault(...given)
  }

  [WAIT_FOR_NO_RECORD](...given: Parameters<WaitForNoRecord>): Promise<StoredRecord[]> {
    return this.#waits.forNoRecord(...given)
  }

  caughtUp(groupId: string, options?: WaitOptions & { readonly topic?: string }): Promise<void> {
    return this.#waits.caughtUp(groupId, options)
  }

  groupOffsets(groupId: string): Promise<GroupOffset[]> {
    return groupOffsets(this.#view, groupId)
  }

  setGroupOffsets(groupId: string, offsets: readonly GroupOffset[]): Promise<void> {
    return setGroupOffsets(this.#view, groupId, offsets)
  }

  on<Name extends keyof BrokerEvents>(
    name: Name,
    listener: (event: BrokerEvents[Name]) => void,
  ): () => void {
    return this.#events.on(name, listener)
  }

  close(): Promise<void> {
    if (this.#closed !== undefined) return this.#closed
    const stop = () => {
      this.#view.close()
      return this.stopNodes().then(() => this.#events.emit('closed', {}))
    }
    const verdict = this.#chaosAndCheck?.concludeInLibrary()
    this.#closed = verdict?.then(stop, stop) ?? stop()
    if (verdict === undefined) return this.#closed
    return this.#closed.then(() => verdict).then((failure) => failure && Promise.reject(failure))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

/** Throws without the check, since an empty list would pass for a clean result. */
export function requireCheck(
  call: string,
  chaosAndCheck: ChaosAndCheck | undefined,
): ChaosAndCheck {
  if (chaosAndCheck?.check !== undefined) return chaosAndCheck
  throw new TypeError(`${call} needs the option check, or --check`)
}

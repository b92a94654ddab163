import { type ControlRequest, type ControlResponseBody, KafkaError } from '#protocol'
import { Backoff } from '../base/backoff.ts'
import { coalesceCalls } from '../base/coalesced.ts'
import type { Endpoint } from '../base/host-port.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { type Difference, differencesOf, valuesText } from '../config/cluster/differences.ts'
import type { NodeSettings } from '../config/cluster/node-settings.ts'
import { type Clock, type Logger, NetworkError, type Timer } from '../env/env.ts'
import type { ReadFile } from '../security/listener-tls.ts'
import type { ClockComparison, WrongClock } from './clock-comparison.ts'
import type { MetadataView } from './metadata/image.ts'
import { ownSettings } from './own-settings.ts'
import { describeNode, nodeToWire } from './peer/describe-node.ts'
import type { Peers } from './peer/peers.ts'

export interface SettingsWatchOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly config: BrokerConfig
  readonly readFile: ReadFile
  readonly clocks: ClockComparison
  readonly brokerId: number
  readonly metadata: MetadataView
  /** The name of the listener on which brokers reach each other. */
  readonly listenerName: string
  readonly brokers: Peers
  readonly controllers: Peers
  readonly voters: () => readonly { readonly id: number; readonly endpoint: Endpoint }[]
}

const SOON_MS = 200
/** The metadata does not show the restart of a node that is only a controller, so it is polled. */
const INTERVAL_MS = 60_000
/** The interval while a clock is wrong, since retention may be waiting for it. */
const WRONG_CLOCK_MS = 5_000

/**
 * Compares the cluster-wide settings and the wall clocks of all nodes that are in service, and logs
 * where they differ.
 */
export class SettingsWatch {
  /** The result of the last comparison. */
  differences: readonly Difference[] = []
  readonly #options: SettingsWatchOptions
  readonly #backoff = new Backoff({ firstMs: SOON_MS, longestMs: INTERVAL_MS })
  /** This node's settings, by the state of its configuration. */
  readonly #own = new WeakMap<object, NodeSettings>()
  #others: readonly NodeSettings[] = []
  /** A node has all dynamic values once it has applied the metadata up to here. */
  #configsOffset = 0
  #timer: Timer | undefined
  #dueMs = Infinity
  #isRunning = false

  constructor(options: SettingsWatchOptions) {
    this.#options = options
  }

  start(): void {
    const { metadata, voters, brokerId } = this.#options
    let { controllerId } = metadata.current
    this.#isRunning = true
    this.#options.clocks.onJump = () => this.#compareWithin(0)
    metadata.subscribe((image, { brokersChanged, brokerConfigsChanged }) => {
      if (brokerConfigsChanged) this.#configsOffset = image.offset
      if (!brokersChanged && !brokerConfigsChanged && image.controllerId === controllerId) return
      controllerId = image.controllerId
      this.#backoff.reset()
      this.#compareWithin(SOON_MS)
    })
    // Nothing expires before the first comparison, which takes no time if there is nobody to ask.
    const ids = [...metadata.current.brokers.keys(), ...voters().map(({ id }) => id)]
    if (ids.every((id) => id === brokerId)) void this.compare()
    else this.#compareWithin(SOON_MS)
  }

  stop(): void {
    this.#isRunning = false
    this.#timer?.cancel()
  }

  receive({ request }: ControlRequest): ControlResponseBody | undefined {
    if (request !== 'describeNode') return undefined
    const { brokers, offset: metadataOffset } = this.#options.metadata.current
    const listeners = [...brokers.values()].flatMap(({ brokerId: nodeId, fenced, endpoints }) =>
      fenced ? [] : [...endpoints].map(([name, { host, port }]) => ({ nodeId, name, host, port })),
    )
    const wallMs = this.#options.clocks.ownMs
    return { describeNode: nodeToWire({ ...this.own, metadataOffset, wallMs, listeners }) }
  }

  get wrongClocks(): readonly WrongClock[] {
    return this.#options.clocks.wrongClocks
  }

  get own(): NodeSettings {
    const { config, metadata, readFile } = this.#options
    const { clusterId } = metadata.current
    return this.#own.getOrInsertComputed(config.state, () =>
      ownSettings(config, clusterId, readFile),
    )
  }

  /** Updates `differences`, and resolves to true if they cover all brokers that are in service. */
  readonly compare = coalesceCalls(async () => {
    if (!this.#isRunning) return false
    const { brokerId, metadata, listenerName, brokers, controllers, voters, clocks } = this.#options
    const registered = metadata.current.brokers
    const ofBrokers = [...registered.values()]
      .filter((broker) => !broker.fenced && broker.brokerId !== brokerId)
      .map(({ brokerId: id, endpoints }) => this.#ask(brokers, id, endpoints.get(listenerName)))
    const ofControllers = voters()
      .filter(({ id }) => id !== brokerId && registered.get(id)?.fenced !== false)
      .map(({ id, endpoint }) => this.#ask(controllers, id, endpoint))
      // A broker counts only once it is in service, since it lacks its dynamic values before.
      .map((asking) => asking.then((node) => (node?.isBroker ? undefined : node)))
    const answers = await Promise.all([...ofBrokers, ...ofControllers])
    if (!this.#isRunning) return false
    this.#others = answers.flatMap((node) => node ?? [])
    this.#report(this.#others.length === 0 ? [] : differencesOf([this.own, ...this.#others]))
    clocks.compare(answers.length, new Set([...registered.keys(), ...voters().map(({ id }) => id)]))
    this.#compareWithin(clocks.wrongClocks.length > 0 ? WRONG_CLOCK_MS : INTERVAL_MS)
    return !answers.slice(0, ofBrokers.length).includes(undefined)
  })

  /** Resolves to the settings of a node. If it gives no current answer, its last one counts. */
  async #ask(
    peers: Peers,
    id: number,
    endpoint: Endpoint | undefined,
  ): Promise<NodeSettings | undefined> {
    const { config, logger, listenerName, brokers, clocks } = this.#options
    const timeoutMs = config.get('controller.quorum.request.timeout.ms')
    try {
      if (!endpoint) throw new NetworkError('EHOSTUNREACH', `it has no listener ${listenerName}`)
      const noteClock = clocks.asking(id)
      const node = await describeNode(peers, id, endpoint, timeoutMs)
      noteClock(node.wallMs)
      if (node.metadataOffset >= this.#configsOffset) return node
    } catch (error) {
      if (!(error instanceof NetworkError || error instanceof KafkaError)) throw error
      // A controller may simply be down, but a broker that is in service should answer.
      const level = peers === brokers && this.#backoff.isLongest ? 'warn' : 'debug'
      logger[level]({ nodeId: id, reason: error.message }, 'the settings of a node are unknown')
    }
    this.#compareWithin(this.#backoff.next())
    return this.#others.find(({ nodeId }) => nodeId === id)
  }

  #report(differences: readonly Difference[]): void {
    const { logger } = this.#options
    if (JSON.stringify(differences) === JSON.stringify(this.differences)) return
    this.differences = differences
    const settings = differences.map((each) => `${each.key}: ${valuesText(each)}`)
    if (settings.length > 0) logger.warn({ settings }, 'nodes differ in cluster-wide settings')
    else logger.info({}, 'the nodes in service agree in their cluster-wide settings')
  }

  #compareWithin(delayMs: number): void {
    const { clock } = this.#options
    const dueMs = clock.monotonicMs() + delayMs
    if (!this.#isRunning || dueMs >= this.#dueMs) return
    this.#dueMs = dueMs
    this.#timer?.cancel()
    this.#timer = clock.after(delayMs, () => {
      this.#dueMs = Infinity
      void this.compare()
    })
  }
}

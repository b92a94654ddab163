import { onceResolved } from '../../../../base/once-resolved.ts'
import type { KafkaClient } from '../../../../client/kafka-client.ts'
import type { Publisher } from '../../../../client/publisher.ts'
import { OWN_TOPICS } from '../../../../config/own-topics.ts'
import type { Logger } from '../../../../env/env.ts'
import { within } from '../../../../env/pause.ts'
import { Follower } from '../../../../services/state/follower.ts'
import type { ErrorName } from '../hub-error.ts'
import { decodeStored, encodeStored, type Holder } from '../state/stored.ts'

export interface MethodCall {
  readonly deviceId: string
  readonly name: string
  /** The payload as JSON text. */
  readonly payload: string
  readonly timeoutMs: number
}

/** The status and JSON payload that the device has answered, or the error of the call. */
export type MethodResult =
  | { readonly status: number; readonly payload: string }
  | { readonly error: ErrorName; readonly message: string }

export type MethodMessage =
  | { readonly kind: 'call'; readonly id: string; readonly call: MethodCall }
  | { readonly kind: 'result'; readonly id: string; readonly result: MethodResult }

type NodeMessage = MethodMessage | { readonly kind: 'ping' | 'pong' }

interface Probe {
  readonly isAlive: Promise<boolean>
  readonly answered: () => void
}

const CALLS_TOPIC = OWN_TOPICS.deviceCalls.name
/** A node that is silent for this long counts as dead, and its devices as not connected. */
const PING_TIMEOUT_MS = 2_000
/** For how long the outcome of a ping is used. */
const KNOWN_MS = 500

/** Messages between the hubs of the nodes, through a topic. The key names the receiver. */
export class Nodes {
  /** Resolves once this node receives the messages that are sent to it. */
  readonly listen: () => Promise<unknown>
  readonly #client: KafkaClient
  readonly #publisher: Publisher
  readonly #own: Holder
  readonly #follower: Follower
  /** The current and recent pings, by the incarnation of the hub that was asked. */
  readonly #probes = new Map<string, Probe>()

  constructor(
    { client, publisher, holder }: { client: KafkaClient; publisher: Publisher; holder: Holder },
    logger: Logger,
    received: (message: MethodMessage, from: string) => void,
  ) {
    this.#client = client
    this.#publisher = publisher
    this.#own = holder
    const failed = (err: unknown) => logger.debug({ err }, 'IoT Hub cannot answer a ping')
    this.#follower = new Follower(client, logger, {
      topic: { name: CALLS_TOPIC },
      skipsOld: true,
      apply: (records) => {
        for (const { key, value } of records) {
          if (key?.toString() !== holder.incarnation) continue
          const message = decodeStored<NodeMessage & { readonly from: string }>(value)
          if (message === undefined) continue
          const { from } = message
          if (message.kind === 'call' || message.kind === 'result') received(message, from)
          else if (message.kind === 'pong') this.#probes.get(from)?.answered()
          else this.send(from, { kind: 'pong' }).catch(failed)
        }
      },
    })
    this.listen = onceResolved(() => this.#follower.end())
  }

  async send(incarnation: string, message: NodeMessage): Promise<void> {
    await this.listen()
    const value = encodeStored({ from: this.#own.incarnation, ...message })
    const record = { key: Buffer.from(incarnation), value }
    const [outcome] = await this.#publisher.publish(CALLS_TOPIC, [record], {
      mayCreate: () => false,
    })
    if (outcome instanceof Error) throw outcome
  }

  /** Pings a hub, because the devices of a killed node stay stored as connected. */
  async isAlive({ nodeId, incarnation }: Holder): Promise<boolean> {
    if (nodeId === this.#own.nodeId) return incarnation === this.#own.incarnation
    return (this.#probes.get(incarnation) ?? this.#ping(incarnation)).isAlive
  }

  close(): void {
    this.#follower.close()
  }

  #ping(incarnation: string): Probe {
    const { clock } = this.#client.world
    let answered = () => {}
    const pong = new Promise<boolean>((resolve) => {
      answered = () => resolve(true)
    })
    const isAlive = this.send(incarnation, { kind: 'ping' })
      .then(() => within(clock, PING_TIMEOUT_MS, pong, () => false))
      .finally(() => clock.after(KNOWN_MS, () => this.#probes.delete(incarnation)))
    const probe = { isAlive, answered }
    this.#probes.set(incarnation, probe)
    return probe
  }
}

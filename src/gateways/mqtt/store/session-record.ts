import { FOR_EVER, type Message, type Subscription, type Will } from '../model/sessions.ts'
import type { LogPosition, Positions } from '../routing/positions.ts'

/** Names the connection that has a session, and its gateway. Connection 0 is the gateway itself. */
export interface Holder {
  readonly run: string
  readonly connection: number
}

/** A stored session, as docs/formats/mqtt-format.md describes it. */
export interface SessionRecord {
  /** The session's id, which changes with each clean start. */
  readonly id: string
  readonly holder?: Holder | undefined
  readonly expirySeconds: number
  /** The time at which the session's last connection ended. */
  readonly endedMs?: number | undefined
  readonly will?: StoredWill | undefined
  readonly inbound?: InboundRecord | undefined
  readonly outbound?: OutboundRecord | undefined
}

/** The client's publications of QoS 2. */
export interface InboundRecord {
  /** The packet ids whose records are stored, and that are not released. */
  readonly unreleased: readonly number[]
  /** The client's QoS 2 messages are numbered. Those below this number are accounted for. */
  readonly nextNumber: number
  /** Set if the log may have later QoS 2 messages of the client, all after these positions. */
  readonly searchFrom?: Positions | undefined
}

export interface StoredSubscription extends Subscription {
  readonly from?: Positions | undefined
  /** True while some retained messages have yet to be sent for the subscription. */
  readonly owesRetained?: true | undefined
  /** The topic of the last retained message that was sent. */
  readonly lastRetained?: string | undefined
}

/** A retained message, with the offset of the record that has set it. */
export interface RetainedSource {
  readonly topic: string
  readonly offset: number
}

export interface StoredInFlight {
  /** Orders the session's messages in flight. Formats before 8 have only the order of the list. */
  readonly number?: number | undefined
  readonly packetId: number
  readonly qos: 0 | 1 | 2
  readonly source: LogPosition | RetainedSource
  readonly retain: boolean
  readonly subscriptionIds: readonly number[]
  /** True once the client's PUBREC has arrived. */
  readonly isReleased: boolean
}

/** A message of QoS 2 that the session has taken from a shared subscription. */
export type Taken = readonly [filter: string, place: LogPosition]

export interface OutboundRecord {
  readonly subscriptions: readonly StoredSubscription[]
  readonly positions?: Positions | undefined
  /** True if the session kept up with the live feed, so that its node's stored progress applies. */
  readonly keepsUp: boolean
  readonly flights: readonly StoredInFlight[]
  readonly lastPacketId: number
  readonly taken: readonly Taken[]
}

type Base64 = string

/** A record in the state topic, which proves that a gateway still ran at that offset. */
export interface SignOfLife {
  readonly run: string
  readonly offset: number
}

export interface StoredWill {
  /** Set if the gateway of the will's connection has died. It says when that last ran. */
  readonly lastAlive?: SignOfLife | undefined
  readonly delaySeconds: number
  readonly message: Omit<Message, 'payload' | 'correlationData' | 'record'>
  readonly payload: Base64
  readonly correlationData?: Base64 | undefined
  readonly record?:
    | {
        readonly kafkaTopic: string
        readonly key: Base64 | null
        readonly headers: readonly (readonly [string, Base64 | null])[]
      }
    | undefined
}

const text = (bytes: Buffer | null) => bytes?.toString('base64') ?? null
const bytes = (base64: Base64 | null) => (base64 === null ? null : Buffer.from(base64, 'base64'))

export function storedWill({ message: given, delaySeconds }: Will): StoredWill {
  const { topic, qos, retain, payloadFormat, expirySeconds, contentType, responseTopic } = given
  const { userProperties, payload, correlationData, record } = given
  const properties = { payloadFormat, expirySeconds, contentType, responseTopic, userProperties }
  return {
    delaySeconds,
    message: { topic, qos, retain, ...properties },
    payload: payload.toString('base64'),
    correlationData: correlationData?.toString('base64'),
    record: record && {
      kafkaTopic: record.kafkaTopic,
      key: text(record.key),
      headers: record.headers.map(({ key, value }) => [key, text(value)]),
    },
  }
}

export function messageOfWill({ message, payload, correlationData, record }: StoredWill): Message {
  return {
    payload: Buffer.from(payload, 'base64'),
    correlationData: bytes(correlationData ?? null) ?? undefined,
    record: record && {
      kafkaTopic: record.kafkaTopic,
      key: bytes(record.key),
      headers: record.headers.map(([key, value]) => ({ key, value: bytes(value) })),
    },
    ...message,
  }
}

export function expiresAtMs({ endedMs, expirySeconds }: SessionRecord): number {
  if (endedMs === undefined || expirySeconds === FOR_EVER) return Number.POSITIVE_INFINITY
  // An interval of 0 is over at once, whatever the clocks of the nodes say.
  return expirySeconds === 0 ? 0 : endedMs + 1_000 * expirySeconds
}

/** Returns when the will is due: after its delay, or when the session ends (MQTT-3.1.2-8). */
export function willAtMs(record: SessionRecord): number {
  const { endedMs, will } = record
  if (endedMs === undefined || will === undefined) return Number.POSITIVE_INFINITY
  if (will.delaySeconds === 0) return 0
  return Math.min(endedMs + 1_000 * will.delaySeconds, expiresAtMs(record))
}

/** Returns a session's key in the state topic, without the prefix for its kind. */
export function sessionName(owner: string, clientId: string): string {
  return JSON.stringify([owner, clientId])
}

export function clientIdOf(name: string): string {
  const parsed: unknown = JSON.parse(name)
  return Array.isArray(parsed) ? String(parsed[1]) : name
}

export function ownerOf(name: string): string {
  const parsed: unknown = JSON.parse(name)
  return Array.isArray(parsed) ? String(parsed[0]) : ''
}

import { isUtf8 } from 'node:buffer'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import { expectedOffsetOf } from '../../../records/expected-offset.ts'
import type { Header, Message, QoS, RecordShape, UserProperty } from '../model/sessions.ts'
import { isTopicName } from '../model/topics.ts'

const PREFIX = 'mqtt.'
/** Headers that clients must not forge: `mqtt.*`, and those of IoT Hub about a device's login. */
const RESERVED = /^(mqtt\.|iothub-connection-)/
/** A user property with a reserved name gets this prefix, so that it forges no header. */
const ESCAPED = 'mqtt.user.'
export const RECEIPT_HEADER = 'mqtt.receipt'
export const RETAIN_HEADER = 'mqtt.retain'
const MAX_STRING_BYTES = 65_535
const MAX_EXPIRY_SECONDS = 0xffff_ffff
const NOTHING = Buffer.alloc(0)

const header = (key: string, text: string): Header => ({ key, value: Buffer.from(text) })
const QOS = [header('mqtt.qos', '0'), header('mqtt.qos', '1'), header('mqtt.qos', '2')] as const
const RETAIN = header(RETAIN_HEADER, 'true')

export interface MessageRecord {
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly Header[]
}

/** What the gateway's headers say about the publisher of a message. */
export interface Origin {
  readonly clientId: Header
  /** Identifies a QoS 2 message of a persistent session, so that it is found after a crash. */
  readonly receipt?: string | undefined
  /** See `RecordMessage.willAfter`. */
  readonly willAfter?: number | undefined
}

export function originOf(clientId: string): Origin {
  return { clientId: header('mqtt.client.id', clientId) }
}

/** Converts a message to a record. Without an origin, the record has no `mqtt.*` headers. */
export function recordOf(message: Message, origin: Origin | undefined): MessageRecord {
  const { topic, payload, record, retain } = message
  const headers: Header[] = []
  for (const [name, text] of message.userProperties ?? []) {
    headers.push(header(RESERVED.test(name) ? ESCAPED + name : name, text))
  }
  for (const each of record?.headers ?? []) headers.push(each)
  if (origin !== undefined) addOwnHeaders(headers, message, origin)
  const key = record === undefined ? Buffer.from(topic) : record.key
  return { key, value: retain && payload.length === 0 ? null : payload, headers }
}

function addOwnHeaders(headers: Header[], message: Message, origin: Origin): void {
  const { clientId, receipt, willAfter } = origin
  const { payloadFormat, expirySeconds, contentType, responseTopic, correlationData } = message
  headers.push(QOS[message.qos], clientId)
  if (message.retain) headers.push(RETAIN)
  if (message.record !== undefined) headers.push(header('mqtt.topic', message.topic))
  if (payloadFormat !== undefined) headers.push(header('mqtt.payload.format', `${payloadFormat}`))
  if (expirySeconds !== undefined) headers.push(header('mqtt.expiry.seconds', `${expirySeconds}`))
  if (contentType !== undefined) headers.push(header('mqtt.content.type', contentType))
  if (responseTopic !== undefined) headers.push(header('mqtt.response.topic', responseTopic))
  if (correlationData !== undefined) {
    headers.push({ key: 'mqtt.correlation.data', value: correlationData })
  }
  if (willAfter !== undefined) headers.push(header('mqtt.will.after', `${willAfter}`))
  if (receipt !== undefined) headers.push(header(RECEIPT_HEADER, receipt))
}

/** Decodes the bytes, or returns undefined if they are not a valid MQTT string. */
function textOf(bytes: Buffer | null): string | undefined {
  if (bytes === null || bytes.length > MAX_STRING_BYTES) return undefined
  const text = bytes.toString()
  return text.includes('\0') || (text.includes('\ufffd') && !isUtf8(bytes)) ? undefined : text
}

function topicNameOf(bytes: Buffer | null): string | undefined {
  const text = textOf(bytes)
  return text !== undefined && isTopicName(text) ? text : undefined
}

function digitOf(bytes: Buffer | null): number | undefined {
  return bytes?.length === 1 ? (bytes[0] ?? 0) - 0x30 : undefined
}

type Source = Pick<
  ReceivedRecord,
  'topic' | 'partition' | 'offset' | 'timestampMs' | 'key' | 'value' | 'headers'
>

/** Presents any Kafka record as an MQTT message. What MQTT cannot carry is left out. */
export class RecordMessage implements Message {
  /** The record with all its headers. For a retained message, it is the one that has set it. */
  readonly record: RecordShape & Pick<Source, 'partition' | 'offset' | 'timestampMs'>
  readonly topic: string
  readonly payload: Buffer
  qos: QoS = 1
  retain = false
  payloadFormat: 0 | 1 | undefined
  expirySeconds: number | undefined
  contentType: string | undefined
  responseTopic: string | undefined
  correlationData: Buffer | undefined
  userProperties: UserProperty[] | undefined
  /** Set in a will sent after a crash. It replaces no retained message stored after this offset. */
  willAfter: number | undefined
  #clientId: Buffer | null = null
  #named: string | undefined

  constructor({ topic, partition, offset, timestampMs, key, value, headers }: Source) {
    this.record = { kafkaTopic: topic, partition, offset, timestampMs, key, headers }
    this.payload = value ?? NOTHING
    for (const each of headers) this.#read(each)
    this.topic = this.#named ?? topicNameOf(key) ?? topic
  }

  /** False for a record that no MQTT client has published. */
  get hasOrigin(): boolean {
    return this.#clientId !== null
  }

  get isLateWill(): boolean {
    return this.willAfter !== undefined
  }

  isFrom({ clientId }: Origin): boolean {
    return this.#clientId !== null && clientId.value?.equals(this.#clientId) === true
  }

  hasOriginOf(other: RecordMessage): boolean {
    return this.#clientId !== null && other.#clientId?.equals(this.#clientId) === true
  }

  /** Returns what is left of the message's expiry interval, or undefined if it has none. */
  secondsLeft(nowMs: number): number | undefined {
    const { expirySeconds } = this
    if (expirySeconds === undefined) return undefined
    const waitedMs = Math.max(0, nowMs - this.record.timestampMs)
    return Math.max(0, expirySeconds - Math.floor(waitedMs / 1_000))
  }

  /** An expiry interval of 0 counts as one second, so that connected clients get the message. */
  isExpired(clock: { now(): number }): boolean {
    if (this.expirySeconds === undefined) return false
    return clock.now() - this.record.timestampMs >= Math.max(1, this.expirySeconds) * 1_000
  }

  #read({ key, value }: Header): void {
    switch (key) {
      case 'mqtt.qos': {
        const digit = digitOf(value)
        if (digit === 0 || digit === 1 || digit === 2) this.qos = digit
        break
      }
      case 'mqtt.client.id':
        this.#clientId = value
        break
      case RETAIN_HEADER:
        this.retain = textOf(value) === 'true'
        break
      case 'mqtt.topic':
        this.#named = topicNameOf(value)
        break
      case 'mqtt.payload.format': {
        const digit = digitOf(value)
        if (digit === 0 || (digit === 1 && isUtf8(this.payload))) this.payloadFormat = digit
        break
      }
      case 'mqtt.expiry.seconds': {
        const text = textOf(value) ?? ''
        if (/^\d{1,10}$/.test(text)) this.expirySeconds = Math.min(Number(text), MAX_EXPIRY_SECONDS)
        break
      }
      case 'mqtt.will.after':
        this.willAfter = expectedOffsetOf(textOf(value) ?? '')
        break
      case 'mqtt.content.type':
        this.contentType = textOf(value)
        break
      case 'mqtt.response.topic':
        this.responseTopic = topicNameOf(value)
        break
      case 'mqtt.correlation.data':
        if (value !== null && value.length <= MAX_STRING_BYTES) this.correlationData = value
        break
      default:
        if (key.startsWith(ESCAPED)) this.#addProperty(key.slice(ESCAPED.length), value)
        else if (!key.startsWith(PREFIX)) this.#addProperty(key, value)
    }
  }

  #addProperty(name: string, value: Buffer | null): void {
    const text = value === null ? '' : textOf(value)
    if (text === undefined || name.includes('\0')) return
    if (Buffer.byteLength(name) > MAX_STRING_BYTES) return
    this.userProperties ??= []
    this.userProperties.push([name, text])
  }
}

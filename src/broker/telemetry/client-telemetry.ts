import {
  type ClientMetrics,
  decodeClientMetrics,
  ErrorCode,
  KafkaError,
  type otlpWire,
  ProtocolError,
  randomUuid,
  toNumber,
  ZERO_UUID,
} from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Clock, Random } from '../../env/env.ts'
import {
  CodecError,
  type DecompressionLimits,
  decompressedLimit,
} from '../../records/codecs/codec.ts'
import { codecById } from '../../records/codecs/codecs.ts'
import type { MetadataView } from '../metadata/image.ts'
import { type Subscription, Subscriptions, type TelemetryClient } from './subscriptions.ts'

/** The most characters that the name and labels of a series may have. Longer ones are dropped. */
const MAX_SERIES_LENGTH = 500
/**
 * A client is forgotten after this many intervals without a push, as in Kafka, but not before
 * `MIN_MS_UNTIL_GONE`.
 */
const INTERVALS_UNTIL_GONE = 3
const MIN_MS_UNTIL_GONE = 60_000

export interface Push {
  readonly subscriptionId: number
  readonly terminating: boolean
  readonly compressionType: number
  readonly metrics: Buffer
}

interface PushingClient {
  subscription: Subscription
  pushedAtMs: number
  hasEnded: boolean
  clientId: string
  /** The series of the client's latest push, by name and labels. */
  series: ReadonlyMap<string, PushedSeries>
}

/**
 * Metrics that clients push to this broker (KIP-714). Keeps the latest values of each client for
 * monitoring.
 */
export class ClientTelemetry {
  readonly #clock: Clock
  readonly #random: Random
  readonly #config: BrokerConfig
  readonly #subscriptions: Subscriptions
  /** The clients that push metrics, by client instance id. */
  readonly #clients = new Map<string, PushingClient>()

  constructor(clock: Clock, random: Random, config: BrokerConfig, metadata: MetadataView) {
    this.#clock = clock
    this.#random = random
    this.#config = config
    this.#subscriptions = new Subscriptions(metadata)
  }

  newClientInstanceId(): string {
    return randomUuid(this.#random)
  }

  subscriptionOf(client: TelemetryClient): Promise<Subscription> {
    return this.#subscriptions.of(client)
  }

  /**
   * Stores a push. Throws `KafkaError`; its code tells the client whether to fetch its subscription
   * again.
   */
  async push(client: TelemetryClient, push: Push, limits: DecompressionLimits): Promise<void> {
    if (client.client_instance_id === ZERO_UUID) throw new KafkaError(ErrorCode.INVALID_REQUEST)
    const subscription = await this.#subscriptions.of(client)
    const known = this.#clients.get(client.client_instance_id)
    if (known?.hasEnded) throw new KafkaError(ErrorCode.INVALID_REQUEST)
    if (push.subscriptionId !== subscription.id) {
      throw new KafkaError(ErrorCode.UNKNOWN_SUBSCRIPTION_ID)
    }
    // Nothing was requested from this client: accept the push, but keep no state for it.
    if (subscription.metrics.length === 0) return
    const nowMs = this.#clock.monotonicMs()
    const isEarly =
      known?.subscription.id === subscription.id &&
      nowMs - known.pushedAtMs < subscription.intervalMs
    if (isEarly && !push.terminating) throw new KafkaError(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
    const pushing = known ?? this.#admit(client, subscription)
    pushing.subscription = subscription
    pushing.pushedAtMs = nowMs
    pushing.hasEnded = push.terminating
    if (push.metrics.length > 0) pushing.series = this.#read(push, limits, pushing.series)
  }

  /** Yields the series of all clients that are still active. */
  *series(): Generator<PushedSeries, undefined> {
    this.#forgetGone()
    for (const [instanceId, { clientId, series }] of this.#clients) {
      for (const one of series.values()) {
        const labels = { ...one.labels, client_id: clientId, client_instance_id: instanceId }
        yield { ...one, labels }
      }
    }
  }

  #admit(client: TelemetryClient, subscription: Subscription): PushingClient {
    const most = this.#config.get('ottla.client.telemetry.max.clients')
    if (this.#clients.size >= most) this.#makeRoom()
    if (this.#clients.size >= most) throw new KafkaError(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
    const clientId = client.client_id.slice(0, MAX_SERIES_LENGTH)
    const pushing = { subscription, pushedAtMs: 0, hasEnded: false, clientId, series: new Map() }
    this.#clients.set(client.client_instance_id, pushing)
    return pushing
  }

  #read(
    push: Push,
    limits: DecompressionLimits,
    before: ReadonlyMap<string, PushedSeries>,
  ): ReadonlyMap<string, PushedSeries> {
    const most = this.#config.get('ottla.client.telemetry.max.series')
    const series = new Map<string, PushedSeries>()
    for (const one of pushedSeries(decoded(this.#decompressed(push, limits)))) {
      if (series.size >= most) break
      const key = JSON.stringify([one.name, Object.entries(one.labels).sort()])
      if (key.length > MAX_SERIES_LENGTH) continue
      const value = one.isDelta ? (before.get(key)?.value ?? 0) + one.value : one.value
      series.set(key, { ...one, value })
    }
    return series
  }

  /**
   * Decompresses a push. The size limit applies to the result as well, because decoding creates an
   * object for every few bytes.
   */
  #decompressed({ compressionType, metrics }: Push, limits: DecompressionLimits): Buffer {
    const most = this.#config.get('telemetry.max.bytes')
    if (metrics.length > most) throw new KafkaError(ErrorCode.TELEMETRY_TOO_LARGE)
    if (compressionType === 0) return metrics
    const codec = codecById(compressionType)
    if (codec === undefined) throw new KafkaError(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE)
    try {
      return codec.decompress(metrics, Math.min(most, decompressedLimit(metrics.length, limits)))
    } catch (error) {
      if (error instanceof CodecError) throw new KafkaError(ErrorCode.INVALID_RECORD, error.message)
      throw error
    }
  }

  /** Forgets the clients that have terminated or gone silent, to make room for a new one. */
  #makeRoom(): void {
    this.#forgetGone()
    for (const [instanceId, { hasEnded }] of this.#clients) {
      if (hasEnded) this.#clients.delete(instanceId)
    }
  }

  #forgetGone(): void {
    const nowMs = this.#clock.monotonicMs()
    for (const [instanceId, { pushedAtMs, subscription }] of this.#clients) {
      const timeoutMs = Math.max(MIN_MS_UNTIL_GONE, INTERVALS_UNTIL_GONE * subscription.intervalMs)
      if (nowMs - pushedAtMs > timeoutMs) this.#clients.delete(instanceId)
    }
  }
}

function decoded(bytes: Buffer) {
  try {
    return decodeClientMetrics(bytes)
  } catch (error) {
    if (error instanceof ProtocolError)
      throw new KafkaError(ErrorCode.INVALID_RECORD, error.message)
    throw error
  }
}

/** One value pushed by a client, named according to Prometheus' rules. */
interface PushedSeries {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  readonly isCounter: boolean
  /** True if the value counts from the previous push, false if from the start of the client. */
  readonly isDelta: boolean
  readonly value: number
}

type Attributes = readonly otlpWire.otlp.KeyValue.$Shape[] | null | undefined

const DELTA = 1

/** Yields all gauges and sums; clients push no other types. */
function* pushedSeries(data: ClientMetrics): Generator<PushedSeries, undefined> {
  for (const { resource, scopeMetrics } of data.resourceMetrics ?? []) {
    const common = labelsOf(resource?.attributes)
    for (const { metrics } of scopeMetrics ?? []) {
      for (const { name, gauge, sum } of metrics ?? []) {
        const facts = {
          name: familyName(name ?? ''),
          isCounter: sum?.isMonotonic === true,
          isDelta: sum?.aggregationTemporality === DELTA,
        }
        for (const { attributes, asDouble, asInt } of (sum ?? gauge)?.dataPoints ?? []) {
          const labels = { ...common, ...labelsOf(attributes) }
          yield { ...facts, labels, value: asDouble ?? toNumber(asInt ?? 0) }
        }
      }
    }
  }
}

/** Returns the Prometheus name of a metric, with a prefix that the broker's own metrics lack. */
function familyName(name: string): string {
  return `kafka_client_${name.replace(/^org\.apache\.kafka\./, '').replace(/\W/g, '_')}`
}

function labelsOf(attributes: Attributes): Record<string, string> {
  const entries = (attributes ?? []).map(({ key, value }) => {
    const { stringValue, boolValue, intValue, doubleValue } = value ?? {}
    const text = stringValue ?? boolValue ?? doubleValue ?? toNumber(intValue ?? 0)
    return [labelName(key ?? ''), String(text)]
  })
  return Object.fromEntries(entries)
}

/** Returns a valid Prometheus label name. Those that start with two underscores are reserved. */
function labelName(key: string): string {
  const name = key.replace(/\W/g, '_').replace(/^_+/, '')
  return /^[a-z]/i.test(name) ? name : `_${name}`
}

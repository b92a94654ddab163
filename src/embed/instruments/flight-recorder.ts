import { HIDDEN, isSecret } from '../../base/secrets.ts'
import { keyOfListenerKey } from '../../config/broker-config.ts'
import { brokerKeyRows } from '../../config/keys.ts'
import type { Clock } from '../../env/env.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { HEADER_BYTES } from '../../records/batch.ts'
import type { FlightRecorder, RecordedRequest } from '../contract/contract.ts'
import { checkingCalls, RECORDER } from '../options/signatures.ts'

/**
 * Fields recorded only by size: passwords are secret, and fetched records appear in the requests
 * that produced them.
 */
const SIZES_ONLY = new Set(['records', 'authBytes', 'details'])
/**
 * The name of a field that the broker's fetch code attaches to a partition, and that is not part of
 * the message. It is not copied, since it leads to the log and to all requests that wait there.
 */
const NEVER_SENT = 'target'
const RECORDED_REQUESTS = 1_000
/** Limit for any other field of bytes, such as assignments and subscriptions. */
const KEPT_BYTES = 4_096
/** Limit for the record batches of one request together. */
const KEPT_BATCH_BYTES = 16_384

type Entry = { -readonly [Field in keyof RecordedRequest]: RecordedRequest[Field] }

/** A ring buffer of the latest requests. */
export class RequestRing implements FlightRecorder {
  readonly #clock: Clock
  /**
   * Wall-clock time at monotonic time 0. Start times keep their fractions, which show the order of
   * requests.
   */
  readonly #epochMs: number
  readonly #size: number
  readonly #entries: Entry[] = []
  /** Index of the oldest entry once the ring is full. */
  #next = 0
  /** Whether the test has chosen the size, or has been warned that old requests were dropped. */
  #isLimitKnown: boolean
  #hasDropped = false

  constructor(clock: Clock, size: number | undefined) {
    this.#clock = clock
    this.#epochMs = clock.now() - clock.monotonicMs()
    this.#size = size ?? RECORDED_REQUESTS
    this.#isLimitKnown = size !== undefined
    checkingCalls(this, RECORDER)
  }

  get isOn(): boolean {
    return this.#size > 0
  }

  get requests(): readonly RecordedRequest[] {
    if (this.#hasDropped && !this.#isLimitKnown) {
      this.#isLimitKnown = true
      warn(`the recorder has only the last ${this.#size} requests; recordedRequests keeps more`)
    }
    return [...this.#entries.slice(this.#next), ...this.#entries.slice(0, this.#next)]
  }

  clear(): void {
    this.#entries.length = 0
    this.#next = 0
    this.#hasDropped = false
  }

  toJsonLines(): string {
    return this.requests.map((request) => `${JSON.stringify(request)}\n`).join('')
  }

  /** Records a request. Returns a function that records its response. */
  begin(
    fields: Pick<RecordedRequest, 'connectionId' | 'clientId' | 'api' | 'apiVersion' | 'request'>,
  ): (response: unknown) => void {
    const startedAtMs = this.#clock.monotonicMs()
    const entry: Entry = {
      ...fields,
      request: kept(fields.request, new KeptBatches()),
      startMs: this.#epochMs + startedAtMs,
      durationMs: undefined,
      response: undefined,
    }
    if (this.#entries.length < this.#size) this.#entries.push(entry)
    else {
      this.#hasDropped = true
      this.#entries[this.#next] = entry
      this.#next = (this.#next + 1) % this.#size
    }
    return (response) => {
      entry.durationMs = this.#clock.monotonicMs() - startedAtMs
      entry.response = typeof response === 'string' ? response : kept(response)
    }
  }
}

/**
 * Copies the record batches of one request. Beyond the limit only the batch header is kept, which
 * includes the record count.
 */
class KeptBatches {
  #room = KEPT_BATCH_BYTES

  keep(batches: Buffer): unknown {
    const isWhole = batches.length <= this.#room
    if (isWhole) this.#room -= batches.length
    return keptBytes(batches, isWhole ? batches.length : HEADER_BYTES)
  }
}

/** Copies a message deeply, since requests are views of frames that must not stay in memory. */
function kept(value: unknown, batches?: KeptBatches): unknown {
  if (Buffer.isBuffer(value)) return keptBytes(value, KEPT_BYTES)
  if (Array.isArray(value)) return value.map((each) => kept(each, batches))
  if (typeof value !== 'object' || value === null) return value
  if (isSecretConfig(value)) return { ...value, value: HIDDEN }
  const copy: Record<string, unknown> = {}
  for (const [name, field] of Object.entries(value)) {
    if (name === NEVER_SENT) continue
    if (name === 'records' && batches !== undefined && Buffer.isBuffer(field)) {
      copy[name] = batches.keep(field)
    } else copy[name] = SIZES_ONLY.has(name) ? `${sizeBytes(field)} bytes` : kept(field, batches)
  }
  return copy
}

function isSecretConfig(value: object): boolean {
  if (!('value' in value && 'name' in value && typeof value.name === 'string')) return false
  const key = keyOfListenerKey(value.name) ?? value.name
  const type = brokerKeyRows.get(key)?.type
  if (typeof value.value !== 'string' || (type && type !== 'password' && type !== 'string'))
    return false
  return isSecret(key, value.value, type === 'password')
}

/** Returns at most `most` bytes; `bytes` is the original length if that was more. */
function keptBytes(value: Buffer, most: number): unknown {
  const base64 = value.subarray(0, most).toString('base64')
  return value.length <= most ? { base64 } : { base64, bytes: value.length }
}

function sizeBytes(field: unknown): number {
  if (Buffer.isBuffer(field)) return field.length
  return Array.isArray(field) ? field.reduce((sum: number, each) => sum + sizeBytes(each), 0) : 0
}

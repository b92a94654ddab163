import type { RecordToSend } from '../../../../client/producer.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import type { Clock } from '../../../../env/env.ts'
import { headerBytes } from '../../converters/java-text.ts'
import type { ConnectRecord, Header, SinkRecord } from '../../data/record.ts'
import type { Data, Schema } from '../../data/schema.ts'
import { DataError } from '../../errors.ts'
import type { Converter, Transform } from '../../plugins/task.ts'

/** The step in which a record has failed, named as in Connect's dead-letter headers. */
export interface Stage {
  readonly name:
    | 'KEY_CONVERTER'
    | 'VALUE_CONVERTER'
    | 'HEADER_CONVERTER'
    | 'TRANSFORMATION'
    | 'TASK_PUT'
    | 'KAFKA_PRODUCE'
  readonly className: string
}

export interface Steps {
  readonly key: Stage & { readonly converter: Converter }
  readonly value: Stage & { readonly converter: Converter }
  readonly transforms: readonly (Stage & { readonly transform: Transform })[]
}

/** Conversion is synchronous unless it asks a registry, as a promise per record is slow. */
type MaybePromise<Value> = Value | Promise<Value>

const BYTES: Schema = { type: 'bytes', isOptional: true }
const NO_HEADERS: readonly Header[] = []
const HEADERS: Stage = {
  name: 'HEADER_CONVERTER',
  className: 'org.apache.kafka.connect.storage.SimpleHeaderConverter',
}

/** Takes records through the converters and transforms, one at a time. */
export class Conversion {
  /** The stage that the latest record entered last, to which an error is attributed. */
  stage: Stage = HEADERS
  readonly #steps: Steps
  readonly #clock: Clock

  constructor(steps: Steps, clock: Clock) {
    this.#steps = steps
    this.#clock = clock
  }

  /** Returns undefined for a dropped record. `encode` and `decode` fail with `DataError`. */
  encode(given: ConnectRecord): MaybePromise<RecordToSend | undefined> {
    const record =
      this.#steps.transforms.length === 0 ? given : this.#transformed(this.#timed(given))
    if (record === undefined) return undefined
    const key = this.#toBytes(this.#steps.key, record.topic, record.key)
    if (key instanceof Promise) return key.then((bytes) => this.#encodeValue(record, bytes))
    return this.#encodeValue(record, key)
  }

  decode(raw: ReceivedRecord): MaybePromise<SinkRecord | undefined> {
    const key = this.#fromBytes(this.#steps.key, raw.topic, raw.key)
    if (key instanceof Promise) return key.then((data) => this.#decodeValue(raw, data))
    return this.#decodeValue(raw, key)
  }

  converterOf(part: 'key' | 'value'): Converter {
    return this.#steps[part].converter
  }

  /** Decodes records a second time. It leaves `stage` alone, so it may run beside `decode`. */
  async decodeAgain(raws: readonly ReceivedRecord[]): Promise<SinkRecord[]> {
    const conversion = new Conversion(this.#steps, this.#clock)
    const records: SinkRecord[] = []
    for (const raw of raws) {
      const result = conversion.decode(raw)
      const record = result instanceof Promise ? await result : result
      if (record !== undefined) records.push(record)
    }
    return records
  }

  /** Gives a record the timestamp that it will have in its topic, so that transforms see it. */
  #timed(record: ConnectRecord): ConnectRecord {
    const { topic, partition, key, value, headers, timestampMs = this.#clock.now() } = record
    return { topic, partition, key, value, headers, timestampMs }
  }

  #encodeValue(record: ConnectRecord, key: Buffer | null): MaybePromise<RecordToSend> {
    const value = this.#toBytes(this.#steps.value, record.topic, record.value)
    if (value instanceof Promise) return value.then((bytes) => this.#encoded(record, key, bytes))
    return this.#encoded(record, key, value)
  }

  #encoded(record: ConnectRecord, key: Buffer | null, value: Buffer | null): RecordToSend {
    const { topic, partition, timestampMs = this.#clock.now() } = record
    this.stage = HEADERS
    if (timestampMs < 0) throw new DataError(`its timestamp ${timestampMs} is before 1970`)
    const headers = record.headers.map(({ key, data }) => ({ key, value: headerBytes(data) }))
    return { topic, partition, key, value, headers, timestampMs }
  }

  #decodeValue(raw: ReceivedRecord, key: Data): MaybePromise<SinkRecord | undefined> {
    const value = this.#fromBytes(this.#steps.value, raw.topic, raw.value)
    if (value instanceof Promise) return value.then((data) => this.#decoded(raw, key, data))
    return this.#decoded(raw, key, value)
  }

  #decoded(raw: ReceivedRecord, key: Data, value: Data): SinkRecord | undefined {
    const { topic, partition, offset, timestampMs } = raw
    const headers =
      raw.headers.length === 0
        ? NO_HEADERS
        : raw.headers.map(({ key, value }) => ({ key, data: { schema: BYTES, value } }))
    const origin = { topic, partition, offset }
    return this.#transformed({ topic, partition, key, value, headers, timestampMs, origin })
  }

  #toBytes(step: Steps['key'], topic: string, data: Data): MaybePromise<Buffer | null> {
    this.stage = step
    return step.converter.toBytes(topic, data)
  }

  #fromBytes(step: Steps['key'], topic: string, bytes: Buffer | null): MaybePromise<Data> {
    this.stage = step
    return step.converter.fromBytes(topic, bytes)
  }

  #transformed<Kind extends ConnectRecord>(given: Kind): Kind | undefined {
    let record: Kind | undefined = given
    for (const step of this.#steps.transforms) {
      this.stage = step
      record = step.transform(record)
      if (record === undefined) break
    }
    return record
  }
}

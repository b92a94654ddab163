import { ErrorCode } from '#protocol'
import { errorText } from '../../../base/error-text.ts'
import { loggable } from '../../../base/loggable.ts'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import { scanModeOf, validatesSchemas } from '../../../config/schema-validation.ts'
import type { TopicConfig } from '../../../config/topic-config.ts'
import type { Clock, Env, Logger, Socket } from '../../../env/env.ts'
import { othersTurn } from '../../../env/pause.ts'
import { codecOf, HEADER_BYTES, recordCountOf } from '../../../records/batch.ts'
import { SchemaSearch, type SchemaUse, schemaUsesOf } from '../../../records/schema-ids.ts'
import type {
  RecordsToValidate,
  SchemaVerdict,
  SenderNames,
} from '../../../records/schema-verdict.ts'
import { admit } from '../../log/writing/append-check.ts'
import { type AppendResult, refuseAppend } from '../../log/writing/append-result.ts'
import { admittedRecords } from '../../log/writing/plain-records.ts'
import type { Partition } from '../partition.ts'
import { type CheckedBatch, OVERDUE } from './checked-batch.ts'

/** The parts of a broker that the schema validator uses. */
export interface ValidatorHost {
  readonly env: Env
  readonly config: BrokerConfig
  /** The clock that connections use, which keeps running when a test stops the broker's clock. */
  readonly clock: Clock
  /** Opens a connection in memory to this broker. */
  connect(): Socket
  incarnationId(): string | undefined
}

export interface SchemaValidator {
  /** Called when the topic that stores the schemas has changed. */
  outdate(): void
  /** Returns true if the schemas are known to be allowed, false if only `validate` can tell. */
  accepts(topic: string, config: TopicConfig, uses: readonly SchemaUse[]): boolean
  /** Validates records against their schemas, and never rejects. They must not change meanwhile. */
  validate(
    topic: string,
    config: TopicConfig,
    records: RecordsToValidate,
    sender: SenderNames,
  ): Promise<SchemaVerdict>
  close(): void
}

export type StartSchemaValidator = (host: ValidatorHost) => Promise<SchemaValidator>

export interface SchemaChecksOptions extends Omit<ValidatorHost, 'connect'> {
  readonly logger: Logger
  readonly start: StartSchemaValidator | undefined
  readonly find: (topic: string, index: number) => Partition | undefined
}

/** The numbers of batches that a partition has refused for their schemas, by reason. */
export interface SchemaRefusals {
  invalid: number
  unavailable: number
}

/** The records that are scanned between yields: a few milliseconds. A batch can have millions. */
const RECORDS_AT_ONCE = 20_000
/** At most one line is logged in this time for each topic and kind of refusal. */
const SILENCE_MS = 10_000

/** Checks batches against their schemas. The validator is loaded for the first such batch. */
export class SchemaChecks {
  readonly refusals = new WeakMap<Partition, SchemaRefusals>()
  readonly #options: SchemaChecksOptions
  readonly #schemasTopic: string
  /** The latest log line for each topic and message, oldest first. */
  readonly #lines = new Map<string, { writtenMs: number; suppressed: number }>()
  #server: Pick<ValidatorHost, 'connect'> | undefined
  #loading: Promise<SchemaValidator> | undefined
  #validator: SchemaValidator | undefined
  #schemasReplica: Partition | undefined
  #schemasEnd: number | undefined

  constructor(options: SchemaChecksOptions) {
    this.#options = options
    this.#schemasTopic = options.config.get('ottla.schema.registry.topic')
  }

  start(server: Pick<ValidatorHost, 'connect'>): void {
    this.#server = server
  }

  stop(): void {
    this.#server = undefined
    this.#validator?.close()
  }

  /** Returns the refusal of a batch with invalid schemas, or makes it wait for the validator. */
  refusalOf(checked: CheckedBatch): AppendResult | undefined {
    if (checked.verdict !== undefined) return this.#refusalFor(checked, checked.verdict)
    const { topic, config, log } = checked.partition
    // The topic that stores the schemas is exempt, or no schema could ever be registered.
    if (!validatesSchemas(config) || topic === this.#schemasTopic) return undefined
    const rules = log.appends.currentRules()
    checked.admitted ??= admit(checked.batch, rules)
    const { admitted } = checked
    if (!Buffer.isBuffer(admitted)) return undefined
    const isPlain = codecOf(admitted, 0) === 0
    const bytes = isPlain ? admitted : admittedRecords(admitted, rules.limits).bytes
    const [start, count] = [isPlain ? HEADER_BYTES : 0, recordCountOf(admitted, 0)]
    const [keys, values] = [scanModeOf(config, 'key'), scanModeOf(config, 'value')]
    const uses =
      count > RECORDS_AT_ONCE ? undefined : schemaUsesOf(bytes, start, count, keys, values)
    this.#noticeNewSchemas()
    if (uses && (uses.length === 0 || this.#validator?.accepts(topic, config, uses)))
      return undefined
    // A request that has begun is validated to its end, or one of kafkajs might never be stored.
    if (checked.isOverdue && !checked.request.isBeingValidated) {
      return this.#refusalFor(checked, { kind: 'unavailable', reason: OVERDUE })
    }
    checked.request.isBeingValidated = true
    const isInBatch = bytes === checked.batch
    checked.keep()
    const records = { bytes: isInBatch ? checked.batch : bytes, start, count }
    const finding =
      uses ?? this.#usesOf(new SchemaSearch(records.bytes, start, count, keys, values))
    return checked.waitFor(this.#validate(checked, config, records, finding))
  }

  async #usesOf(search: SchemaSearch): Promise<SchemaUse[]> {
    while (search.advance(RECORDS_AT_ONCE)) await othersTurn(this.#options.clock)
    return search.uses
  }

  /**
   * Tells the validator if the local replica of the schemas topic has changed, so that a deletion
   * takes effect without waiting for the validator's next read.
   */
  #noticeNewSchemas(): void {
    const replica = this.#options.find(this.#schemasTopic, 0)
    const end = replica?.lastStableOffset
    if (replica === this.#schemasReplica && end === this.#schemasEnd) return
    this.#schemasReplica = replica
    this.#schemasEnd = end
    this.#validator?.outdate()
  }

  async #validate(
    checked: CheckedBatch,
    config: TopicConfig,
    plain: Omit<RecordsToValidate, 'uses'>,
    uses: SchemaUse[] | Promise<SchemaUse[]>,
  ): Promise<void> {
    const records = { uses: await uses, ...plain }
    const { connectionId, principal, remoteAddress } = checked.sender
    const sender = { own: `${connectionId}`, lasting: `${remoteAddress} ${principal.name}` }
    try {
      this.#loading ??= this.#load()
      const validator = await this.#loading
      checked.verdict = await validator.validate(checked.partition.topic, config, records, sender)
    } catch (error) {
      this.#loading = undefined
      checked.verdict = { kind: 'unavailable', reason: errorText(error) }
    }
  }

  async #load(): Promise<SchemaValidator> {
    const { start, env, config, clock, incarnationId } = this.#options
    const server = this.#server
    if (start === undefined) throw new Error('this broker was started without the code for it')
    if (server === undefined) throw new Error('the broker is starting or stopping')
    const connect = () => server.connect()
    this.#validator = await start({ env, config, clock, incarnationId, connect })
    if (this.#server === undefined) this.#validator.close()
    return this.#validator
  }

  #refusalFor(checked: CheckedBatch, verdict: SchemaVerdict): AppendResult | undefined {
    if (verdict.kind === 'valid') return undefined
    const { partition, batch } = checked
    this.refusals.getOrInsertComputed(partition, () => ({ invalid: 0, unavailable: 0 }))[
      verdict.kind
    ]++
    if (verdict.kind === 'unavailable') {
      const { reason } = verdict
      this.#log(checked, { reason }, 'a batch must be sent again: its schemas cannot be checked')
      // This is the only error that all producers retry and that says nothing about replicas.
      return refuseAppend(ErrorCode.KAFKA_STORAGE_ERROR, `schemas cannot be checked now: ${reason}`)
    }
    const { records } = verdict
    const { batchIndex, message, withoutData } = records[0]!
    const fields = { batchIndex, invalidRecords: records.length, reason: withoutData }
    this.#log(checked, fields, 'a batch was refused for its schemas')
    const place = `record ${batchIndex} of the ${recordCountOf(batch, 0)} in the batch (from 0)`
    const more = records.length > 1 ? `; ${records.length - 1} more are invalid` : ''
    const refusal = refuseAppend(ErrorCode.INVALID_RECORD, `${place}: ${message}${more}`)
    return { ...refusal, recordErrors: records }
  }

  /** Logs a refusal, because only the Java client shows its message to the user. */
  #log({ partition, sender }: CheckedBatch, fields: object, message: string): void {
    const { clock, logger } = this.#options
    const { topic, index } = partition
    const nowMs = clock.monotonicMs()
    const key = `${topic} ${message}`
    const line = this.#lines.get(key)
    if (line !== undefined && nowMs - line.writtenMs < SILENCE_MS) {
      line.suppressed++
      return
    }
    for (const [each, { writtenMs }] of this.#lines) {
      if (nowMs - writtenMs < 6 * SILENCE_MS) break
      this.#lines.delete(each)
    }
    this.#lines.delete(key)
    this.#lines.set(key, { writtenMs: nowMs, suppressed: 0 })
    const from = { user: loggable(sender.principal.name), address: sender.remoteAddress }
    const suppressed = line?.suppressed ? { suppressed: line.suppressed } : {}
    logger.warn({ topic, partition: index, ...fields, ...from, ...suppressed }, message)
  }
}

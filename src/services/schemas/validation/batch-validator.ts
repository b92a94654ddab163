import { errorText } from '../../../base/error-text.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { TopicConfig } from '../../../config/topic-config.ts'
import type { StartWorker } from '../../../env/env.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import { MAX_SCHEMA_USES, type SchemaUse } from '../../../records/schema-ids.ts'
import type {
  InvalidRecord,
  RecordsToValidate,
  SchemaVerdict,
  SenderNames,
} from '../../../records/schema-verdict.ts'
import { MAX_INVALID_RECORDS } from '../check-records.ts'
import { InvalidSchema } from '../formats/format.ts'
import { type SchemaSource, sourceOf } from '../schema-source.ts'
import { LimitExceeded } from '../schema-workers.ts'
import { type Allowed, AllowedSchemas, type Wanted } from './allowed-schemas.ts'
import { FollowedSchemas } from './followed-schemas.ts'
import { WorkerChecks } from './worker-checks.ts'

/** Checks the batches that producers send to a broker against the schemas of its cluster. */
export class BatchValidator {
  readonly #client: KafkaClient
  readonly #schemas: FollowedSchemas
  readonly #allowed: AllowedSchemas
  readonly #workers: WorkerChecks
  readonly #sources = new WeakMap<Allowed, SchemaSource>()

  /** The validator owns the client, and closes it in `close`. */
  constructor(client: KafkaClient, schemasTopic: string, startWorker: StartWorker) {
    this.#client = client
    this.#schemas = new FollowedSchemas(client, schemasTopic)
    this.#allowed = new AllowedSchemas(this.#schemas)
    this.#workers = new WorkerChecks(client.world.clock, startWorker)
  }

  outdate(): void {
    this.#schemas.outdate()
  }

  /** Returns true if the batch is known to be valid. Otherwise only `validate` can tell. */
  accepts(topic: string, config: TopicConfig, uses: readonly SchemaUse[]): boolean {
    if (config['ottla.schema.validation'] === 'content' || uses.length > MAX_SCHEMA_USES)
      return false
    if (!this.#schemas.isUsable()) return false
    for (const use of uses) {
      const allowed = this.#allowed.known(wantedBy(use, topic, config))
      if (allowed === undefined || !hasAllowedTypes(use, allowed)) return false
    }
    return true
  }

  /** Checks a batch fully, with workers if necessary. Never rejects. */
  async validate(
    topic: string,
    config: TopicConfig,
    records: RecordsToValidate,
    sender: SenderNames,
  ): Promise<SchemaVerdict> {
    try {
      const names = { ...sender, lasting: `${topic} ${sender.lasting}` }
      return await this.#validate(topic, config, records, names)
    } catch (error) {
      if (error instanceof LimitExceeded) {
        return invalidBatch(records, `checking the batch takes more than ${error.message}`)
      }
      if (error instanceof InvalidSchema) {
        return invalidBatch(records, `a schema of the batch cannot be used: ${error.message}`)
      }
      return { kind: 'unavailable', reason: errorText(error) }
    }
  }

  close(): void {
    this.#workers.close()
    this.#client.close()
  }

  async #validate(
    topic: string,
    config: TopicConfig,
    records: RecordsToValidate,
    sender: SenderNames,
  ): Promise<SchemaVerdict> {
    const { uses } = records
    if (uses.length > MAX_SCHEMA_USES) {
      return invalidBatch(records, `the batch names more than ${MAX_SCHEMA_USES} schemas`)
    }
    const schemas = this.#schemas
    const wanted = uses.map((use) => wantedBy(use, topic, config))
    await schemas.refresh()
    let found = await this.#findAll(wanted, sender)
    const mayBeNew = () =>
      found.some((each, at) => typeof each === 'string' && uses[at]!.id !== undefined)
    if (mayBeNew()) {
      await schemas.catchUp()
      const { failure } = schemas
      found = await this.#findAll(wanted, sender)
      if (failure !== undefined && mayBeNew()) {
        return {
          kind: 'unavailable',
          reason: `the topic ${schemas.topic} cannot be read: ${failure}`,
        }
      }
    }
    const checksContent = config['ottla.schema.validation'] === 'content'
    const refused: InvalidRecord[] = []
    const toCheck = uses.flatMap((use, at) => {
      const allowed = found[at]!
      if (typeof allowed === 'string') addRecords(refused, use, allowed)
      else if (checksContent || !hasAllowedTypes(use, allowed)) {
        const { recordNames } = allowed
        return { part: use.part, id: use.id, source: this.#sourceOf(allowed), recordNames }
      }
      return []
    })
    const mismatched =
      toCheck.length === 0
        ? []
        : await this.#workers.invalidAmong(records, toCheck, checksContent, sender)
    if (refused.length + mismatched.length === 0) return { kind: 'valid' }
    const all = [...refused, ...mismatched].sort((one, other) => one.batchIndex - other.batchIndex)
    // Only a record's first error is kept, since the Java client looks errors up by index.
    const distinct = all.filter((each, at) => each.batchIndex !== all[at - 1]?.batchIndex)
    return { kind: 'invalid', records: distinct.slice(0, MAX_INVALID_RECORDS) }
  }

  async #findAll(wanted: readonly Wanted[], sender: SenderNames): Promise<(Allowed | string)[]> {
    const budget = new TimeBudget(this.#client.world.clock)
    const found: (Allowed | string)[] = []
    for (const each of wanted) {
      found.push(
        await this.#allowed.find(each, (source) => this.#workers.recordTypes({ source }, sender)),
      )
      if (budget.isOver()) await budget.pause()
    }
    return found
  }

  #sourceOf(allowed: Allowed): SchemaSource {
    const { schema } = allowed
    const { stored } = this.#schemas
    return this.#sources.getOrInsertComputed(allowed, () =>
      sourceOf(stored, schema.subject, schema),
    )
  }
}

function wantedBy({ part, id }: SchemaUse, topic: string, config: TopicConfig): Wanted {
  const strategy =
    part === 'key'
      ? config['confluent.key.subject.name.strategy']
      : config['confluent.value.subject.name.strategy']
  return { topic, part, strategy, id }
}

/** Reports whether the records' message types are known to be allowed without asking a worker. */
function hasAllowedTypes(use: SchemaUse, { messageIndexes }: Allowed): boolean {
  if (messageIndexes === undefined) return true
  return use.messageIndexes?.every((each) => messageIndexes.has(each)) ?? false
}

function addRecords(all: InvalidRecord[], { ranges }: SchemaUse, message: string): void {
  for (let at = 0; at < ranges.length; at += 2) {
    for (let batchIndex = ranges[at]!; batchIndex < ranges[at + 1]!; batchIndex++) {
      if (all.length >= MAX_INVALID_RECORDS) return
      all.push({ batchIndex, message, withoutData: message })
    }
  }
}

/** Refuses a whole batch. All its records are named, or the sender would try the others again. */
function invalidBatch({ count }: RecordsToValidate, message: string): SchemaVerdict {
  const length = Math.min(count, MAX_INVALID_RECORDS)
  const records = Array.from({ length }, (_, batchIndex) => ({
    batchIndex,
    message,
    withoutData: message,
  }))
  return { kind: 'invalid', records }
}

import { didYouMean } from '../../base/nearest.ts'
import { BrokerError } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { type Clock, NetworkError } from '../../env/env.ts'
import { StateTopic } from '../state/state-topic.ts'
import { RegistryError, RegistryErrorCode } from './registry-error.ts'
import type { StoredSchema, VersionName } from './schema.ts'
import { StoredSchemas } from './stored-schemas.ts'
import { ALL_SUBJECTS, type SubjectRights } from './subject-rights.ts'
import { contextOf, qualifySubject } from './subjects.ts'

/**
 * The cache is refreshed after this time, because an id may then stand for another schema: a
 * restarted in-memory cluster begins again with the first id.
 */
export const STALE_MS = 1_000
/** How long records stay undecoded after the schemas could not be read. */
const RETRY_MS = 10_000

/** Either a version of a subject, by default the latest, or an id in the context of `subject`. */
export type SchemaName =
  | { readonly subject: string; readonly version?: VersionName | undefined }
  | { readonly id: number; readonly subject?: string | undefined }

/** There is no such subject, version or id. The status is 404. */
export class UnknownSchema extends RegistryError {}

/** Reads schemas on demand from the registry's topic, even if no registry is running. */
export class SchemaCache {
  readonly topic: string
  readonly stored = new StoredSchemas()
  readonly log: StateTopic
  readonly clock: Clock
  /** A running registry is told when the topic is found, and when it is lost. */
  observer: { onOpen(): void; onLoss(): void } | undefined
  /** Why `ofRecord` could not read the schemas, until they have been read. */
  failure: Error | undefined
  #staleAtMs = 0
  #retryAtMs = 0

  /** `replicationFactor` applies if a write has to create the schemas topic. */
  constructor(client: KafkaClient, topic: string, replicationFactor?: number) {
    this.topic = topic
    this.log = new StateTopic({
      client,
      topic,
      transactionalId: `ottla-schema-registry-${topic}`,
      replicationFactor,
      state: this.stored,
      onOpen: () => this.observer?.onOpen(),
      onLoss: () => this.observer?.onLoss(),
    })
    this.clock = client.world.clock
  }

  /**
   * Sees all that was registered before the call. Rejects with `UnknownSchema`, another
   * `RegistryError` if the user may not read the schema, or the errors of the client.
   */
  async find(name: SchemaName, rights = ALL_SUBJECTS): Promise<StoredSchema> {
    if ('id' in name) return this.readable(await this.#find(name, rights), rights)
    rights.require('READ', qualifySubject(name.subject))
    const found = await this.#find(name, rights)
    rights.require('READ', found.subject)
    return found
  }

  /** Returns the same schema in a subject that the user may read. Throws `RegistryError`. */
  readable(schema: StoredSchema, rights: SubjectRights): StoredSchema {
    return rights.may('READ', schema.subject)
      ? schema
      : rights.requireOne(this.stored.placesOf(schema))
  }

  async #find(name: SchemaName, rights: SubjectRights): Promise<StoredSchema> {
    const isFixed = 'id' in name || typeof name.version === 'number'
    const isFresh = this.clock.monotonicMs() < this.#staleAtMs
    const known = isFixed && isFresh ? this.#known(name) : undefined
    if (known !== undefined) return known
    await this.#read()
    const found = this.#known(name)
    if (found === undefined) throw this.#unknown(name, rights)
    return found
  }

  /**
   * Resolves to the schema of a record of this topic, whose subjects tell the context of the id.
   * If the cluster does not allow to read the schemas, or does not answer, it sets `failure`, and
   * makes do with those that it has.
   */
  async ofRecord(id: number, topic: string | undefined): Promise<StoredSchema | undefined> {
    const subjects = topic === undefined ? [] : [`${topic}-value`, `${topic}-key`]
    const find = () => {
      const contexts = subjects.map((subject) => this.stored.contextWithId(id, subject))
      return this.stored.firstWithId(
        id,
        contexts.find((each) => each !== undefined),
      )
    }
    const known = find()
    const nowMs = this.clock.monotonicMs()
    if (nowMs < this.#retryAtMs || (known !== undefined && nowMs < this.#staleAtMs)) return known
    try {
      await this.#read()
    } catch (error) {
      if (!(error instanceof NetworkError || error instanceof BrokerError)) throw error
      this.failure = error
      this.#retryAtMs = this.clock.monotonicMs() + RETRY_MS
    }
    return find()
  }

  /** Forgets what was read, since the data of the cluster was replaced. */
  forget(): void {
    this.log.forget()
    this.#retryAtMs = 0
  }

  async #read(): Promise<void> {
    await this.log.catchUp()
    this.failure = undefined
    this.#retryAtMs = 0
    this.#staleAtMs = this.clock.monotonicMs() + STALE_MS
  }

  #known(name: SchemaName): StoredSchema | undefined {
    const { stored } = this
    const subject = stored.aliased(qualifySubject(name.subject ?? ''))
    if ('id' in name) {
      const context = stored.contextWithId(name.id, subject) ?? contextOf(subject)
      return stored.firstWithId(name.id, context)
    }
    if (typeof name.version !== 'number') return stored.versionsOf(subject, false).at(-1)
    const found = stored.version(subject, name.version)
    return found?.deleted ? undefined : found
  }

  #unknown(name: SchemaName, rights: SubjectRights): UnknownSchema {
    const { SCHEMA_NOT_FOUND, SUBJECT_NOT_FOUND, VERSION_NOT_FOUND } = RegistryErrorCode
    if ('id' in name) return new UnknownSchema(SCHEMA_NOT_FOUND, `no schema has the id ${name.id}`)
    const { subject, version } = name
    if (this.#known({ subject }) !== undefined) {
      return new UnknownSchema(
        VERSION_NOT_FOUND,
        `the subject "${subject}" has no version ${version}`,
      )
    }
    const { stored } = this
    const subjects = stored.subjects.filter(
      (each) => stored.versionsOf(each, false).length > 0 && rights.may('READ', each),
    )
    const hint = subjects.includes(`${subject}-value`)
      ? `; did you mean ${subject}-value?`
      : didYouMean(subject, subjects, '')
    const reason = `the topic ${this.topic} has no subject "${subject}"${hint}`
    return new UnknownSchema(SUBJECT_NOT_FOUND, reason)
  }
}

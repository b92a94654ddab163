import type { Clock } from '../../env/env.ts'
import { within } from '../../env/pause.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import type { Scope } from '../schemas/content-index.ts'
import { isSameContract } from '../schemas/contract.ts'
import { RegistryError } from '../schemas/registry-error.ts'
import { isDescriptor, type Schema, type StoredSchema } from '../schemas/schema.ts'
import type { Description } from '../schemas/schema-jobs.ts'
import type { StoredSchemas } from '../schemas/stored-schemas.ts'
import type { SchemaWork, WorkOptions } from './schema-work.ts'

/** A schema as a client has sent it, with its canonical text and fingerprints. */
export interface DescribedSchema {
  readonly given: Schema
  readonly description: Description
  readonly normalize: boolean
}

/** How long one registration waits for the schemas of other subjects to be parsed. */
const CONTEXT_MS = 2_000

/**
 * Finds stored schemas that are the same as a given one. Other registries and other releases have
 * stored other canonical texts, so where no text is equal, the stored schemas are parsed, each once
 * in the life of the process.
 */
export class EqualSchemas {
  readonly #clock: Clock
  readonly #stored: StoredSchemas
  readonly #work: SchemaWork

  constructor(clock: Clock, stored: StoredSchemas, work: SchemaWork) {
    this.#clock = clock
    this.#stored = stored
    this.#work = work
  }

  /**
   * Resolves to the subject's latest version that equals one of `forms`, which are tried in order.
   * The forms are the same schema with different metadata and rules.
   */
  async inSubject(
    subject: string,
    forms: readonly [Schema, ...Schema[]],
    withDeleted: boolean,
    options: WorkOptions,
  ): Promise<StoredSchema | undefined> {
    const { content } = this.#stored
    const scope = { subject }
    const find = (candidates: (form: Schema) => Iterable<StoredSchema>) =>
      forms
        .map((form) => latestOf(candidates(form), form, withDeleted))
        .find((each) => each !== undefined)
    const asGiven = find((form) => content.withText(scope, form))
    if (asGiven !== undefined && !options.normalize) return asGiven
    const description = await this.#work.describe(subject, forms[0], options)
    const { text: schema } = description
    const asWritten = find((form) => content.withText(scope, { ...form, schema })) ?? asGiven
    if (asWritten !== undefined) return asWritten
    await this.#parseAll(scope, forms[0], options.client, () => false)
    const { normalize } = options
    return find((given) => this.#withFingerprint(scope, { given, description, normalize }))
  }

  /**
   * Parses the context's stored schemas for `inContext`, for a limited time. A large store takes
   * several registrations, and until then a schema stored with another text may get a second id.
   */
  async prepareContext(context: string, schema: Schema, client: string): Promise<void> {
    if (this.#stored.content.unparsed({ context }, schema.schemaType).size === 0) return
    let isLate = false
    const parsing = this.#parseAll({ context }, schema, client, () => isLate)
    await within(this.#clock, CONTEXT_MS, parsing, () => {
      isLate = true
    })
  }

  /** Returns a version of any subject in the context that has this schema. */
  inContext(context: string, described: DescribedSchema): StoredSchema | undefined {
    const { content } = this.#stored
    const { given, description } = described
    const scope = { context }
    for (const candidates of [
      content.withText(scope, { ...given, schema: description.text }),
      content.withText(scope, given),
      content.withFingerprint(scope, given, description.fingerprints.normalized),
    ]) {
      for (const each of candidates) if (this.isSame(each, described)) return each
    }
    return undefined
  }

  /** Unless `stored` has been given to `parse`, only the texts are compared. */
  isSame(stored: StoredSchema, { given, description, normalize }: DescribedSchema): boolean {
    const form = normalize ? 'normalized' : 'text'
    const hasSameText =
      stored.schema === given.schema ||
      stored.schema === description.text ||
      this.#stored.content.fingerprintsOf(stored)?.[form] === description.fingerprints[form]
    return (
      hasSameText &&
      stored.schemaType === given.schemaType &&
      JSON.stringify(stored.references) === JSON.stringify(given.references) &&
      isSameContract(stored, given)
    )
  }

  async parse(stored: StoredSchema, client: string): Promise<void> {
    const { content } = this.#stored
    try {
      const options = { client, normalize: false }
      const { fingerprints } = await this.#work.describe(stored.subject, stored, options)
      content.parsed(stored, fingerprints)
    } catch (error) {
      if (!(error instanceof RegistryError && error.status === 422)) throw error
      content.parsed(stored, undefined)
    }
  }

  async #parseAll(scope: Scope, like: Schema, client: string, isLate: () => boolean) {
    const budget = new TimeBudget(this.#clock)
    for (const stored of this.#stored.content.unparsed(scope, like.schemaType)) {
      if (isLate()) return
      await this.parse(stored, client)
      if (budget.isOver(true)) await budget.pause()
    }
  }

  #withFingerprint(scope: Scope, described: DescribedSchema): readonly StoredSchema[] {
    const { given, description } = described
    const candidates = this.#stored.content.withFingerprint(
      scope,
      given,
      description.fingerprints.normalized,
    )
    return [...candidates].filter((each) => this.isSame(each, described))
  }
}

function latestOf(
  candidates: Iterable<StoredSchema>,
  form: Schema,
  withDeleted: boolean,
): StoredSchema | undefined {
  const fitting = [...candidates]
    .filter(({ deleted }) => withDeleted || !deleted)
    .sort((left, right) => right.version - left.version)
  const isEqual = (each: StoredSchema) => isSameContract(each, form)
  const isSerialized = isDescriptor(form)
  // If a Protobuf schema is stored both as text and as a descriptor, the given form is preferred.
  return (
    fitting.find((each) => isDescriptor(each) === isSerialized && isEqual(each)) ??
    fitting.find(isEqual)
  )
}

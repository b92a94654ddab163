import { unnumberedText } from './contract.ts'
import type { SchemaType } from './formats/format.ts'
import { type Fingerprints, hashOf, type Schema, type StoredSchema } from './schema.ts'
import { SetIndex } from './set-index.ts'
import { contextOf } from './subjects.ts'

export type Scope = { readonly subject: string } | { readonly context: string }

interface Entry {
  readonly keys: string[]
  fingerprints?: Fingerprints | undefined
}

/**
 * Finds stored schemas by their text, and once they have been parsed, by their fingerprint. Their
 * references and their contract must be equal too.
 */
export class ContentIndex {
  readonly #entries = new Map<StoredSchema, Entry>()
  readonly #byContent = new SetIndex<StoredSchema>()
  readonly #unparsed = new SetIndex<StoredSchema>()

  withText(scope: Scope, schema: Schema): ReadonlySet<StoredSchema> {
    return this.#byContent.get(keyOf(scope, schema, hashOf(schema.schema)))
  }

  /** Finds schemas by normalized fingerprint. Their references and contract must match too. */
  withFingerprint(scope: Scope, schema: Schema, normalized: string): ReadonlySet<StoredSchema> {
    return this.#byContent.get(keyOf(scope, schema, `normalized ${normalized}`))
  }

  fingerprintsOf(stored: StoredSchema): Fingerprints | undefined {
    return this.#entries.get(stored)?.fingerprints
  }

  /** Returns a live set of the schemas for which `parsed` has not been called yet. */
  unparsed(scope: Scope, type: SchemaType): ReadonlySet<StoredSchema> {
    return this.#unparsed.get(unparsedKey(scope, type))
  }

  /** Indexes a schema by its fingerprints. They are undefined if the schema cannot be parsed. */
  parsed(stored: StoredSchema, fingerprints: Fingerprints | undefined): void {
    const entry = this.#entries.get(stored)
    if (entry === undefined || entry.fingerprints !== undefined) return
    entry.fingerprints = fingerprints
    if (fingerprints) this.#index(stored, entry, `normalized ${fingerprints.normalized}`)
    this.#forgetUnparsed(stored)
  }

  add(stored: StoredSchema): void {
    const entry = { keys: [] }
    this.#entries.set(stored, entry)
    this.#index(stored, entry, hashOf(stored.schema))
    for (const scope of scopesOf(stored)) {
      this.#unparsed.add(unparsedKey(scope, stored.schemaType), stored)
    }
  }

  remove(stored: StoredSchema): void {
    for (const key of this.#entries.get(stored)?.keys ?? []) this.#byContent.delete(key, stored)
    this.#entries.delete(stored)
    this.#forgetUnparsed(stored)
  }

  clear(): void {
    for (const each of [this.#entries, this.#byContent, this.#unparsed]) each.clear()
  }

  #index(stored: StoredSchema, { keys }: Entry, hash: string): void {
    for (const scope of scopesOf(stored)) {
      const key = keyOf(scope, stored, hash)
      keys.push(key)
      this.#byContent.add(key, stored)
    }
  }

  #forgetUnparsed(stored: StoredSchema): void {
    for (const scope of scopesOf(stored)) {
      this.#unparsed.delete(unparsedKey(scope, stored.schemaType), stored)
    }
  }
}

function scopesOf({ subject }: StoredSchema): readonly Scope[] {
  return [{ subject }, { context: contextOf(subject) }]
}

function keyOf(scope: Scope, schema: Schema, hash: string): string {
  const { schemaType, references } = schema
  return hashOf(JSON.stringify([scope, schemaType, hash, references, unnumberedText(schema)]))
}

function unparsedKey(scope: Scope, type: SchemaType): string {
  return JSON.stringify([scope, type])
}

import { type ExactJson, exactText, excerpt, isExactObject } from '../../../base/json/exact-json.ts'
import { InvalidSchema } from './format.ts'
import { ALL_TYPES, ANYTHING, type Demand, type Schema } from './json-schema-constraints.ts'
import type { Documents, SchemaLocation } from './json-schema-document.ts'
import { type Context, Keywords } from './json-schema-keywords.ts'

/** Dynamic references are limited, since each looks at all anchors of its name. */
const MAX_DYNAMIC_REFERENCES = 2_000

export interface ParsedDocuments {
  readonly schema: Schema
  /** A reference that leads nowhere. */
  readonly missing: string | undefined
  /** Whether the schema has keywords that do not count in its draft, but do in another. */
  readonly dependsOnDraft: boolean
}

interface Options {
  /** Accepts keywords with invalid values. Later versions are compatible only if they keep them. */
  readonly isLenient: boolean
  readonly hasUnknownDialect: boolean
}

/**
 * Reads the root and all that it leads to. As in Confluent's registry, a definition that nothing
 * uses may be anything. Throws `InvalidSchema`.
 */
export function parseDocuments(documents: Documents, options: Options): ParsedDocuments {
  return new Parser(documents, options).parse()
}

class Parser {
  readonly #documents: Documents
  readonly #options: Options
  /** The schemas found so far. The map grows as it is walked, so references need no recursion. */
  readonly #found = new Map<ExactJson, readonly [SchemaLocation, Schema]>()
  #missing: string | undefined
  #dependsOnDraft = false
  #dynamicReferences = 0
  #wholeText: string | undefined

  constructor(documents: Documents, options: Options) {
    this.#documents = documents
    this.#options = options
  }

  parse(): ParsedDocuments {
    const schema = this.#schemaAt(this.#documents.root)
    for (const [json, [place, each]] of this.#found) {
      if (isExactObject(json)) new Keywords(json, place, each, this.#contextOf(place)).read()
    }
    return { schema, missing: this.#missing, dependsOnDraft: this.#dependsOnDraft }
  }

  #contextOf(place: SchemaLocation): Context {
    return {
      schemaAt: (json, at) => this.#schemaAt(this.#documents.inside(place, json, at)),
      refuse: (message) => this.#refuse(place, message),
      reference: (keyword, reference) => this.#reference(keyword, reference, place),
      skipped: () => {
        this.#dependsOnDraft = true
      },
      hasUnknownDialect: this.#options.hasUnknownDialect,
    }
  }

  #schemaAt(place: SchemaLocation): Schema {
    const { json, at } = place
    if (json === true) return ANYTHING
    const source = { about: ALL_TYPES, at, keyword: 'type' }
    if (json === false) return { constraints: [{ kind: 'type', types: 0, ...source }] }
    const known = this.#found.get(json)?.[1]
    if (known !== undefined) return known
    if (isExactObject(json) && Object.keys(json).length === 0) return ANYTHING
    const schema: Schema = { constraints: [], json: isExactObject(json) ? json : undefined }
    this.#found.set(json, [place, schema])
    if (!isExactObject(json)) {
      this.#refuse(place, `${at} must be a schema (an object, true or false), not ${excerpt(json)}`)
      schema.constraints.push({ ...unknown(exactText(json), 'it is not a schema'), ...source })
    }
    return schema
  }

  #reference(keyword: string, reference: string, from: SchemaLocation): Demand {
    const target = this.#documents.find(reference, from)
    if (target === undefined) this.#missing ??= reference
    if (typeof target !== 'object') {
      return unknown(
        reference,
        `${excerpt(reference)} is neither in the schema nor among its references`,
      )
    }
    if (keyword === '$ref') return { kind: 'allOf', schemas: [this.#schemaAt(target)] }
    if (++this.#dynamicReferences > MAX_DYNAMIC_REFERENCES) {
      this.#refuse(from, `it has more than ${MAX_DYNAMIC_REFERENCES} dynamic references`)
    } else {
      const [only, second] = this.#documents.dynamicTargets(reference, target)
      if (only && !second) return { kind: 'allOf', schemas: [this.#schemaAt(only)] }
    }
    // The target is ambiguous, so the whole text must stay the same: any change may affect it.
    this.#wholeText ??= this.#documents.wholeText()
    return unknown(this.#wholeText, 'its target depends on the path that leads to it')
  }

  /** Throws, unless parsing is lenient or the fault is in a referenced schema, accepted earlier. */
  #refuse({ resource }: SchemaLocation, message: string): void {
    const isOwn = (resource.top ?? resource) === this.#documents.root.resource
    if (isOwn && !this.#options.isLenient) throw new InvalidSchema(message)
  }
}

function unknown(text: string, why: string): Demand {
  return { kind: 'unknown', text, why }
}

import { isObject, type Json, ownValue } from '../json.ts'

/** A schema, or a part of one, with the document in which its references resolve. */
export interface SchemaPart {
  readonly json: Json
  readonly document: SchemaDocument
}

/** References that only lead to each other end after this many. */
const MAX_HOPS = 100

export class SchemaDocument {
  readonly root: Json
  /** By the names under which schemas refer to them. */
  readonly #others: ReadonlyMap<string, SchemaDocument>

  constructor(root: Json, others: ReadonlyMap<string, SchemaDocument>) {
    this.root = root
    this.#others = others
  }

  get whole(): SchemaPart {
    return { json: this.root, document: this }
  }

  /** Undefined if there is no such schema. `reference` is the value of a `$ref`. */
  find(reference: string): SchemaPart | undefined {
    const [name = '', fragment = ''] = reference.split('#')
    const document = this.#documentNamed(name)
    if (document === undefined) return undefined
    // The name of an anchor, which is not supported.
    if (fragment !== '' && !fragment.startsWith('/')) return undefined
    let json: Json | undefined = document.root
    for (const part of fragment.split('/').slice(1)) {
      const key = decoded(part)
      if (Array.isArray(json)) json = json[Number(key)]
      else json = isObject(json) ? ownValue(json, key) : undefined
    }
    return json === undefined ? undefined : { json, document }
  }

  #documentNamed(name: string): SchemaDocument | undefined {
    const id = isObject(this.root) ? this.root['$id'] : undefined
    if (name === '' || name === id) return this
    const known = this.#others.get(name) ?? this.#others.get(name.slice(name.lastIndexOf('/') + 1))
    if (known !== undefined) return known
    for (const [full, other] of this.#others) if (full.endsWith(`/${name}`)) return other
    return undefined
  }
}

/** Follows `$ref`, beside which other keywords do not count. */
export function referred(part: SchemaPart): SchemaPart {
  let found = part
  for (let hops = 0; hops < MAX_HOPS; hops++) {
    const reference = isObject(found.json) ? found.json['$ref'] : undefined
    if (typeof reference !== 'string') return found
    const next = found.document.find(reference)
    if (next === undefined) return found
    found = next
  }
  return found
}

/** Keywords whose values are data, in which `$ref` has no meaning. */
const DATA_KEYWORDS = ['const', 'enum', 'default', 'examples']

/**
 * Returns a `$ref` that leads nowhere. Those that contain an anchor, and all in schemas with
 * further `$id`s, are not followed, and those to other sites cannot be.
 */
export function deadReference(document: SchemaDocument): string | undefined {
  const references: string[] = []
  let hasInnerIds = false
  const visit = (json: Json): void => {
    if (Array.isArray(json)) json.forEach(visit)
    if (!isObject(json)) return
    const { $ref, $id } = json
    if (typeof $ref === 'string') references.push($ref)
    hasInnerIds ||= typeof $id === 'string' && json !== document.root
    for (const [key, value] of Object.entries(json)) if (!DATA_KEYWORDS.includes(key)) visit(value)
  }
  visit(document.root)
  if (hasInnerIds) return undefined
  return references.find((reference) => {
    const isFollowed = !/^\w+:|#[^/]/.test(reference)
    return isFollowed && document.find(reference) === undefined
  })
}

/** Decodes a part of a JSON pointer in a URI fragment (RFC 6901). */
function decoded(part: string): string {
  const text = part.replaceAll('~1', '/').replaceAll('~0', '~')
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

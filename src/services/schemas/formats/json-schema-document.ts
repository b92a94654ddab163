import {
  type ExactJson,
  type ExactObject,
  exactText,
  isExactObject,
  isList,
  member,
} from '../../../base/json/exact-json.ts'

/** Under `ANY_DRAFT`, the keywords of all drafts count, as they do for validators such as Ajv. */
export type Draft = 4 | 6 | 7 | 2019 | 2020 | typeof ANY_DRAFT
export const ANY_DRAFT = 9999

/** A document, or a part of one with an `$id` of its own: what the `#` of a reference means. */
export interface Resource {
  readonly uri: string
  readonly json: ExactJson
  readonly at: string
  readonly draft: Draft
  /** The resource of the whole document, or undefined if this is that resource. */
  readonly top: Resource | undefined
  readonly anchors: Map<string, SchemaLocation>
}

/** A schema and the resource that it is in. `at` is a JSON pointer, for messages. */
export interface SchemaLocation {
  readonly json: ExactJson
  readonly at: string
  readonly resource: Resource
}

const DRAFTS: readonly (readonly [string, Draft])[] = [
  ['draft-04', 4],
  ['draft-06', 6],
  ['draft-07', 7],
  ['draft/2019-09', 2019],
  ['draft/2020-12', 2020],
]
const DEFAULT_BASE = 'schema://registry/'
/** Longer URIs are ignored as identifiers, since every relative reference repeats its base. */
const MAX_URI_LENGTH = 2_000
/** The keywords whose values are data, in which `$id` has no meaning. */
const DATA_KEYWORDS = ['const', 'enum', 'default', 'examples']
/** The keywords whose values are objects with names as keys, not keywords. */
const NAMING_KEYWORDS = [
  'properties',
  'patternProperties',
  'definitions',
  '$defs',
  'dependencies',
  'dependentSchemas',
]

/** Returns the draft that `$schema` names, or undefined if it names none that is known. */
export function declaredDraft(json: ExactJson): Draft | undefined {
  const { $schema } = isExactObject(json) ? json : {}
  if (typeof $schema !== 'string') return undefined
  return DRAFTS.find(([name]) => $schema.includes(`json-schema.org/${name}/`))?.[1]
}

export function pointer(at: string, key: string | number): string {
  return `${at}/${String(key).replaceAll('~', '~0').replaceAll('/', '~1')}`
}

/** A schema and those that it refers to. Finds what references lead to, and fetches nothing. */
export class Documents {
  readonly root: SchemaLocation
  readonly #byUri = new Map<string, Resource>()
  /** The referenced documents, by the names under which they are registered. */
  readonly #byName = new Map<string, Resource>()
  readonly #byFileName = new Map<string, Resource>()
  readonly #inner = new Map<ExactJson, Resource>()
  /** The places of the dynamic anchors by name. A `$recursiveAnchor` has the empty name. */
  readonly #dynamicAnchors = new Map<string, SchemaLocation[]>()

  constructor(root: ExactJson, others: ReadonlyMap<string, ExactJson>, draft: Draft) {
    const main = this.#add(root, DEFAULT_BASE, '#', draft)
    this.root = wholeOf(main)
    for (const [name, json] of others) {
      const resource = this.#add(json, resolved(name, main.uri), `${name}#`, draft)
      this.#byName.set(name, resource)
      const parts = name.slice(-MAX_URI_LENGTH).split('/')
      for (const index of parts.keys()) this.#byFileName.set(parts.slice(index).join('/'), resource)
    }
  }

  wholeText(): string {
    return exactText([this.root.json, ...[...this.#byName].map(([name, { json }]) => [name, json])])
  }

  /** Returns the place of a subschema of `outer`, which may be a resource of its own. */
  inside(outer: SchemaLocation, json: ExactJson, at: string): SchemaLocation {
    return { json, at, resource: this.#inner.get(json) ?? outer.resource }
  }

  /** The target of a `$ref`. If it is in a document on another site, its address. */
  find(reference: string, { resource: from }: SchemaLocation): SchemaLocation | string | undefined {
    const [address, fragment] = split(reference)
    const resource = address === '' ? from : this.#resource(address, from)
    if (resource === undefined) return /^[a-z][\w+.-]*:/i.test(address) ? reference : undefined
    // Fall back to the whole document: generators give each property an `$id`, yet mean it by `#`.
    return (
      this.#inResource(resource, fragment) ??
      (resource.top && this.#inResource(resource.top, fragment))
    )
  }

  /**
   * Returns the possible targets of a `$dynamicRef` or `$recursiveRef`. `target` is that of a plain
   * `$ref`. The outermost resource with the anchor wins, and validation always begins at the root.
   */
  dynamicTargets(reference: string, target: SchemaLocation): readonly SchemaLocation[] {
    const all = this.#dynamicAnchors.get(split(reference)[1]) ?? []
    if (!all.some(({ json }) => json === target.json)) return [target]
    const outermost = all.find(({ resource }) => resource === this.root.resource)
    return outermost === undefined ? all : [outermost]
  }

  #resource(address: string, from: Resource): Resource | undefined {
    return (
      this.#byName.get(address) ??
      this.#byUri.get(resolved(address, from.uri)) ??
      this.#byName.get(address.slice(address.lastIndexOf('/') + 1)) ??
      this.#byFileName.get(address)
    )
  }

  #inResource(resource: Resource, fragment: string): SchemaLocation | undefined {
    if (fragment !== '' && !fragment.startsWith('/')) return resource.anchors.get(fragment)
    const keys = fragment
      .split('/')
      .slice(1)
      .map((key) => key.replaceAll('~1', '/').replaceAll('~0', '~'))
    const found = this.#follow(resource, keys)
    // Confluent's registry finds `definitions` under the newer name, too.
    return (
      found ??
      (keys[0] === '$defs' ? this.#follow(resource, ['definitions', ...keys.slice(1)]) : undefined)
    )
  }

  #follow(resource: Resource, keys: readonly string[]): SchemaLocation | undefined {
    let place = wholeOf(resource)
    for (const key of keys) {
      const { json, at } = place
      const next = isList(json)
        ? json[Number(key)]
        : isExactObject(json)
          ? member(json, key)
          : undefined
      if (next === undefined) return undefined
      place = this.inside(place, next, pointer(at, key))
    }
    return place
  }

  #add(json: ExactJson, base: string, at: string, fallback: Draft): Resource {
    const draft = declaredDraft(json) ?? fallback
    const [address] = split(isExactObject(json) ? idOf(json, draft) : '')
    const resource: Resource = {
      uri: resolved(address, base),
      json,
      at,
      draft,
      top: undefined,
      anchors: new Map(),
    }
    this.#register(base, resource)
    this.#register(resource.uri, resource)
    this.#index(json, at, resource)
    return resource
  }

  #register(uri: string, resource: Resource): void {
    if (!this.#byUri.has(uri)) this.#byUri.set(uri, resource)
  }

  #index(json: ExactJson, at: string, outer: Resource): void {
    if (isList(json))
      for (const [index, each] of json.entries()) this.#index(each, `${at}/${index}`, outer)
    if (!isExactObject(json)) return
    const resource = this.#resourceOf(json, at, outer)
    const place = { json, at, resource }
    const { $anchor, $dynamicAnchor, $recursiveAnchor } = json
    for (const anchor of [$anchor, $dynamicAnchor, split(idOf(json, resource.draft))[1]]) {
      if (typeof anchor === 'string' && !resource.anchors.has(anchor))
        resource.anchors.set(anchor, place)
    }
    const dynamic = $recursiveAnchor === true && json === resource.json ? '' : $dynamicAnchor
    if (typeof dynamic === 'string')
      this.#dynamicAnchors.getOrInsertComputed(dynamic, () => []).push(place)
    for (const [keyword, value] of Object.entries(json)) {
      if (DATA_KEYWORDS.includes(keyword) || typeof value !== 'object') continue
      const inner = pointer(at, keyword)
      if (NAMING_KEYWORDS.includes(keyword) && isExactObject(value)) {
        for (const [name, each] of Object.entries(value))
          this.#index(each, pointer(inner, name), resource)
      } else this.#index(value, inner, resource)
    }
  }

  #resourceOf(json: ExactObject, at: string, outer: Resource): Resource {
    const [address] = split(idOf(json, outer.draft))
    const isIgnored = outer.draft <= 7 && json['$ref'] !== undefined
    if (json === outer.json || address === '' || isIgnored) return outer
    const uri = resolved(address, outer.uri)
    if (uri === outer.uri) return outer
    const draft = declaredDraft(json) ?? outer.draft
    const resource: Resource = { uri, json, at, draft, top: outer.top ?? outer, anchors: new Map() }
    this.#register(uri, resource)
    this.#inner.set(json, resource)
    return resource
  }
}

function wholeOf(resource: Resource): SchemaLocation {
  return { json: resource.json, at: resource.at, resource }
}

function idOf({ id, $id }: ExactObject, draft: Draft): string {
  const given = draft === 4 ? (id ?? $id) : $id
  return typeof given === 'string' && given.length <= MAX_URI_LENGTH ? given : ''
}

function split(reference: string): readonly [address: string, fragment: string] {
  const [address = '', ...rest] = reference.split('#')
  const fragment = rest.join('#')
  try {
    return [address, decodeURIComponent(fragment)]
  } catch {
    return [address, fragment]
  }
}

/** Resolves a URI against a base. If the base allows none, as a URN, the URI stays as it is. */
function resolved(address: string, base: string): string {
  if (address === '') return base
  const uri = URL.canParse(address, base) ? new URL(address, base).href : address
  return uri.length > MAX_URI_LENGTH ? address : uri
}

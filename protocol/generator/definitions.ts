import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Versions from `first` to `last`, inclusive. `last` is Infinity for "3+". Empty if first > last.
 */
export interface Range {
  readonly first: number
  readonly last: number
}

export type Primitive =
  | 'bool'
  | 'int8'
  | 'int16'
  | 'int32'
  | 'uint16'
  | 'uint32'
  | 'int64'
  | 'float64'
  | 'uuid'
  | 'string'
  | 'bytes'
  | 'records'

export type FieldType =
  | { readonly kind: 'primitive'; readonly primitive: Primitive }
  | { readonly kind: 'struct'; readonly struct: Struct }
  | { readonly kind: 'array'; readonly element: Exclude<FieldType, { kind: 'array' }> }

export type Default = string | number | boolean | null

export interface Field {
  /** Kafka's spelling: ThrottleTimeMs. */
  readonly definedName: string
  /** Name in the generated types: throttleTimeMs. */
  readonly name: string
  readonly type: FieldType
  readonly versions: Range
  readonly nullableVersions: Range
  readonly taggedVersions: Range
  readonly tag: number | undefined
  /** False for the few fields that keep the old encoding in flexible versions. */
  readonly followsFlexible: boolean
  /** Undefined if the definition has none. */
  readonly default: Default | undefined
  readonly ignorable: boolean
  /**
   * Our extension: the list often contains the same objects, which are encoded once and then
   * copied.
   */
  readonly recurring: boolean
  /** Our extension: elements that `keepEncodings` has marked are encoded once for all messages. */
  readonly shared: boolean
}

export interface Struct {
  /** Name of the TypeScript interface. */
  readonly typeName: string
  readonly fields: readonly Field[]
}

export interface Message {
  /** For example FetchRequest or OffsetCommitValue. */
  readonly name: string
  readonly about: string
  readonly role: 'request' | 'response' | 'header' | 'stored'
  readonly validVersions: Range
  readonly flexibleVersions: Range
  readonly root: Struct
  /** All structs below the root, once each, in order of appearance. */
  readonly structs: readonly Struct[]
}

export interface Api {
  readonly apiKey: number
  readonly name: string
  /** First flexible version; 32768 if there is none. */
  readonly flexibleSince: number
  readonly request: Message
  readonly response: Message
}

export interface DefinitionFile {
  /** File name without extension, for example offset-commit. */
  readonly fileName: string
  readonly messages: readonly Message[]
  readonly api: Api | undefined
}

export interface ErrorDefinition {
  readonly code: number
  readonly name: string
  readonly retriable: boolean
}

export interface FieldJson {
  readonly name: string
  readonly type: string
  readonly versions: string
  readonly nullableVersions?: string
  readonly taggedVersions?: string
  readonly tag?: number
  readonly flexibleVersions?: string
  readonly default?: Default
  readonly ignorable?: boolean
  readonly recurring?: boolean
  readonly shared?: boolean
  readonly mapKey?: boolean
  readonly fields?: readonly FieldJson[]
}

export interface BodyJson {
  readonly fields: readonly FieldJson[]
  readonly commonStructs?: readonly {
    readonly name: string
    readonly versions: string
    readonly fields: readonly FieldJson[]
  }[]
}

export interface DefinitionJson extends Partial<BodyJson> {
  readonly apiKey?: number
  readonly name: string
  readonly about: string
  readonly header?: boolean
  /** The int16 at the start of the key of a stored record. */
  readonly recordType?: number
  readonly validVersions: string
  readonly flexibleVersions: string
  /** True if Kafka has not released the highest version yet. It must not be advertised. */
  readonly latestVersionUnstable?: boolean
  readonly request?: BodyJson
  readonly response?: BodyJson
}

const primitives: readonly string[] = [
  'bool',
  'int8',
  'int16',
  'int32',
  'uint16',
  'uint32',
  'int64',
  'float64',
  'uuid',
  'string',
  'bytes',
  'records',
] satisfies readonly Primitive[]

const nothing: Range = { first: 0, last: -1 }

export function parseRange(text: string): Range {
  if (text === 'none') return nothing
  const match = /^(\d+)(?:(\+)|-(\d+))?$/.exec(text)
  if (match === null) throw new Error(`not a version range: ${text}`)
  const first = Number(match[1])
  if (match[2] !== undefined) return { first, last: Number.POSITIVE_INFINITY }
  return { first, last: match[3] === undefined ? first : Number(match[3]) }
}

export function isEmpty(range: Range): boolean {
  return range.first > range.last
}

export function intersect(left: Range, right: Range): Range {
  if (isEmpty(left) || isEmpty(right)) return nothing
  return { first: Math.max(left.first, right.first), last: Math.min(left.last, right.last) }
}

export function contains(range: Range, version: number): boolean {
  return version >= range.first && version <= range.last
}

/** Reports whether `outer` contains every version of `inner`. */
export function covers(outer: Range, inner: Range): boolean {
  return isEmpty(inner) || (outer.first <= inner.first && outer.last >= inner.last)
}

export function readDefinitions(folder: string): DefinitionJson[] {
  return readdirSync(folder)
    .filter((name) => name.endsWith('.json'))
    .sort()
    .map((name) => JSON.parse(readFileSync(join(folder, name), 'utf8')) as DefinitionJson)
}

export function kebab(name: string): string {
  return name.replace(/(?<!^)[A-Z]/g, (letter) => `-${letter}`).toLowerCase()
}

/** Converts a definition to messages, with all structs resolved and named. */
export function parseDefinition(json: DefinitionJson): DefinitionFile {
  const fileName = kebab(json.name)
  const validVersions = parseRange(json.validVersions)
  const flexibleVersions = parseRange(json.flexibleVersions)
  const message = (role: Message['role'], name: string, body: BodyJson): Message => ({
    name,
    about: json.about,
    role,
    validVersions,
    flexibleVersions,
    ...parseBody(name, json.name, body),
  })
  if (json.request !== undefined && json.response !== undefined && json.apiKey !== undefined) {
    const request = message('request', `${json.name}Request`, json.request)
    const response = message('response', `${json.name}Response`, json.response)
    const flexibleSince = isEmpty(flexibleVersions) ? 32768 : flexibleVersions.first
    const api = { apiKey: json.apiKey, name: json.name, flexibleSince, request, response }
    return { fileName, messages: [request, response], api }
  }
  if (json.fields === undefined) throw new Error(`${json.name}: neither an API nor a structure`)
  const role = json.header === true ? 'header' : 'stored'
  const messages = [message(role, json.name, { ...json, fields: json.fields })]
  return { fileName, messages, api: undefined }
}

/**
 * Returns the type name of a struct, without repeating the API name: FetchRequest + FetchTopic =
 * FetchRequestTopic, FetchRequest + ReplicaState = FetchRequestReplicaState.
 */
function structTypeName(messageName: string, apiName: string, structName: string): string {
  for (const prefix of [messageName, apiName]) {
    const rest = structName.slice(prefix.length)
    if (structName.startsWith(prefix) && /^[A-Z]/.test(rest)) return messageName + rest
  }
  return messageName + structName
}

function parseBody(
  messageName: string,
  apiName: string,
  body: BodyJson,
): { root: Struct; structs: Struct[] } {
  const structs: Struct[] = []
  const byName = new Map<string, Struct>()

  function structOf(name: string, fields: readonly FieldJson[] | undefined): Struct {
    const known = byName.get(name)
    if (known !== undefined && fields === undefined) return known
    const common = body.commonStructs?.find((struct) => struct.name === name)
    const definition = fields ?? common?.fields
    if (known !== undefined || definition === undefined) {
      throw new Error(`${messageName}: struct ${name} is defined twice or not at all`)
    }
    const place = structs.length
    const parsed: Field[] = []
    const struct = { typeName: structTypeName(messageName, apiName, name), fields: parsed }
    byName.set(name, struct)
    for (const field of definition) parsed.push(parseField(field))
    structs.splice(place, 0, struct)
    return struct
  }

  function elementType(type: string, json: FieldJson): Exclude<FieldType, { kind: 'array' }> {
    if (primitives.includes(type)) return { kind: 'primitive', primitive: type as Primitive }
    if (/^[A-Z]/.test(type)) return { kind: 'struct', struct: structOf(type, json.fields) }
    throw new Error(`${messageName}.${json.name}: unknown type ${type}`)
  }

  function parseField(json: FieldJson): Field {
    return {
      definedName: json.name,
      name: json.name.charAt(0).toLowerCase() + json.name.slice(1),
      type: json.type.startsWith('[]')
        ? { kind: 'array', element: elementType(json.type.slice(2), json) }
        : elementType(json.type, json),
      versions: parseRange(json.versions),
      nullableVersions: parseRange(json.nullableVersions ?? 'none'),
      taggedVersions: parseRange(json.taggedVersions ?? 'none'),
      tag: json.tag,
      followsFlexible: json.flexibleVersions !== 'none',
      default: json.default,
      ignorable: json.ignorable === true,
      recurring: json.recurring === true,
      shared: json.shared === true,
    }
  }

  const root = { typeName: messageName, fields: body.fields.map(parseField) }
  return { root, structs }
}

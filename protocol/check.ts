import {
  type BodyJson,
  contains,
  covers,
  type DefinitionJson,
  type FieldJson,
  intersect,
  isEmpty,
  parseRange,
  type Range,
} from './generator/definitions.ts'

// The rules for definitions, run as a unit test. Otherwise a mistake would only show up on the
// wire.

/** Returns a message for each rule that a definition violates. */
export function checkDefinition(definition: DefinitionJson): string[] {
  const problems: string[] = []
  const valid = parseRange(definition.validVersions)
  const flexible = parseRange(definition.flexibleVersions)
  if (isEmpty(valid) || valid.last === Number.POSITIVE_INFINITY) {
    problems.push(`${definition.name}: valid versions must have an end`)
  }
  if (!isEmpty(flexible) && flexible.last !== Number.POSITIVE_INFINITY) {
    problems.push(`${definition.name}: flexible versions never end`)
  }
  for (const [name, body] of bodiesOf(definition)) {
    new BodyCheck(name, body, flexible, problems).check(valid)
  }
  return problems
}

/** Returns a message for each name or key used by several definitions. */
export function checkTogether(definitions: readonly DefinitionJson[]): string[] {
  const names = definitions.map((definition) => definition.name)
  const keys = definitions.flatMap((definition) => definition.apiKey ?? [])
  const recordTypes = definitions.flatMap((definition) => definition.recordType ?? [])
  return [
    ...duplicates(names).map((name) => `${name} is defined twice`),
    ...duplicates(keys).map((key) => `API key ${key} is used twice`),
    ...duplicates(recordTypes).map((type) => `record type ${type} is used twice`),
  ]
}

export function bodiesOf(definition: DefinitionJson): [string, BodyJson][] {
  const bodies: [string, BodyJson][] = []
  if (definition.request !== undefined)
    bodies.push([`${definition.name}Request`, definition.request])
  if (definition.response !== undefined) {
    bodies.push([`${definition.name}Response`, definition.response])
  }
  const { fields } = definition
  if (fields !== undefined) bodies.push([definition.name, { ...definition, fields }])
  return bodies
}

/** The first tag of fields that Kafka does not have. */
export const OWN_TAGS = 10_000

class BodyCheck {
  readonly #name: string
  readonly #body: BodyJson
  readonly #flexible: Range
  readonly #problems: string[]
  readonly #usedStructs = new Set<string>()

  constructor(name: string, body: BodyJson, flexible: Range, problems: string[]) {
    this.#name = name
    this.#body = body
    this.#flexible = flexible
    this.#problems = problems
  }

  check(valid: Range): void {
    this.#struct(this.#body.fields, valid)
    for (const { name } of this.#body.commonStructs ?? []) {
      if (!this.#usedStructs.has(name)) this.#problem(name, 'is never used')
    }
  }

  #problem(field: string, what: string): void {
    this.#problems.push(`${this.#name}.${field} ${what}`)
  }

  #struct(fields: readonly FieldJson[], context: Range): void {
    for (const name of duplicates(fields.map((field) => field.name))) {
      this.#problem(name, 'stands twice in one struct')
    }
    this.#tags(fields)
    for (const field of fields) this.#field(field, context)
  }

  /**
   * Checks the tags of a struct. A tag is never reused: a removed field stays in the definition
   * with an upper bound on its versions, and new fields take the next number. Our own additions to
   * Kafka's messages start at `OWN_TAGS`, so that they do not collide with future fields.
   */
  #tags(fields: readonly FieldJson[]): void {
    const tagged = fields.filter((field) => field.tag !== undefined)
    const inOrder = [...tagged].sort((left, right) => left.tag! - right.tag!)
    inOrder.forEach((field, index) => {
      const before = inOrder[index - 1]
      const isFirstOwn = field.tag === OWN_TAGS && (before?.tag ?? 0) < OWN_TAGS
      const expected = isFirstOwn ? OWN_TAGS : (before?.tag ?? -1) + 1
      if (field.tag !== expected) {
        this.#problem(field.name, `has tag ${field.tag}, expected ${expected}`)
      }
      if (before === undefined) return
      if (taggedOf(before).first > taggedOf(field).first) {
        this.#problem(field.name, 'is older than the field with the tag below')
      }
    })
  }

  #field(field: FieldJson, context: Range): void {
    const versions = parseRange(field.versions)
    const nullable = parseRange(field.nullableVersions ?? 'none')
    const tagged = taggedOf(field)
    const here = intersect(versions, context)
    if (isEmpty(here)) this.#problem(field.name, 'exists in no version of its struct')
    if (versions.first < context.first) {
      this.#problem(field.name, 'is older than its struct')
    }
    if (!covers(versions, nullable)) this.#problem(field.name, 'is null where it does not exist')
    if (!covers(versions, tagged)) this.#problem(field.name, 'is tagged where it does not exist')
    if (!covers(this.#flexible, tagged)) {
      this.#problem(field.name, 'is tagged in a version without tags')
    }
    if (isEmpty(tagged) !== (field.tag === undefined)) {
      this.#problem(field.name, 'has a tag or tagged versions, but not both')
    }
    if (!isEmpty(tagged) && tagged.last !== versions.last) {
      this.#problem(field.name, 'leaves the tagged section again')
    }
    if (field.default === null && isEmpty(nullable)) {
      this.#problem(field.name, 'is null by default but never null')
    }
    this.#default(field)
    const struct = this.#structOf(field)
    if (struct !== undefined) this.#struct(struct, here)
  }

  #default(field: FieldJson): void {
    const { default: value, type } = field
    if (value === undefined || value === null) return
    const wanted = type === 'bool' ? 'boolean' : type === 'string' ? 'string' : 'number'
    const isBigNumber = type === 'int64' && typeof value === 'string' && /^-?\d+$/.test(value)
    if (type.startsWith('[]') || (wanted !== typeof value && !isBigNumber)) {
      this.#problem(field.name, `has a default that is no ${type}`)
    }
  }

  #structOf(field: FieldJson): readonly FieldJson[] | undefined {
    const name = field.type.replace('[]', '')
    if (!/^[A-Z]/.test(name)) {
      if (field.fields !== undefined) this.#problem(field.name, 'has fields but is no struct')
      return undefined
    }
    const shared = this.#body.commonStructs?.find((struct) => struct.name === name)
    if (shared !== undefined) this.#usedStructs.add(name)
    if ((shared === undefined) === (field.fields === undefined)) {
      this.#problem(field.name, `has the struct ${name}, which is defined twice or not at all`)
    }
    return shared?.fields ?? field.fields
  }
}

function taggedOf(field: FieldJson): Range {
  return parseRange(field.taggedVersions ?? 'none')
}

function duplicates<T>(values: readonly T[]): T[] {
  return values.filter((value, index) => values.indexOf(value) !== index)
}

/** A field as one version encodes it. */
export interface WireItem {
  readonly path: string
  readonly type: string
  readonly nullable: boolean
  readonly tag: number | undefined
  readonly default: string
}

/** Returns the fields of one version of a body in wire order; tagged fields come last. */
export function wireItems(body: BodyJson, version: number, path = ''): WireItem[] {
  const items: WireItem[] = []
  const present = body.fields.filter((field) => isIn(field.versions, version))
  const isTagged = (field: FieldJson) => isIn(field.taggedVersions ?? 'none', version)
  for (const field of [...present.filter((f) => !isTagged(f)), ...present.filter(isTagged)]) {
    const name = `${path}${field.name.charAt(0).toUpperCase()}${field.name.slice(1)}`
    const structName = field.type.replace('[]', '')
    const shared = body.commonStructs?.find((struct) => struct.name === structName)
    const fields = field.fields ?? shared?.fields
    items.push({
      path: name,
      type: fields === undefined ? field.type : field.type.replace(structName, 'struct'),
      nullable: isIn(field.nullableVersions ?? 'none', version),
      tag: isTagged(field) ? field.tag : undefined,
      default: plainDefault(field),
    })
    if (fields !== undefined) items.push(...wireItems({ ...body, fields }, version, `${name}.`))
  }
  return items
}

function isIn(range: string, version: number): boolean {
  return contains(parseRange(range), version)
}

/**
 * Returns the default in the form of Kafka's definitions, which write it as a string and omit zero.
 */
function plainDefault(field: FieldJson): string {
  const value = field.default
  if (value === undefined || value === 0 || value === false) return ''
  const text = String(value)
  if (text === '0' || text === 'false') return ''
  return /^-?0x[0-9a-f]+$/i.test(text) ? String(Number(text)) : text
}

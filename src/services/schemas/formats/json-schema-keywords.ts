import {
  type ExactJson,
  type ExactObject,
  exactText,
  excerpt,
  isExactObject,
  isList,
  JsonNumber,
  member,
} from '../../../base/json/exact-json.ts'
import { decimalOf, isInteger } from './decimal.ts'
import {
  ALL_TYPES,
  ANYTHING,
  type Constraint,
  type Demand,
  NUMBERS,
  type Schema,
  TYPE,
  valueKey,
} from './json-schema-constraints.ts'
import { ANY_DRAFT, type Draft, pointer, type SchemaLocation } from './json-schema-document.ts'

export interface Context {
  /** Returns the parsed subschema for `json`, whose JSON pointer is `at`. */
  schemaAt(json: ExactJson, at: string): Schema
  /** Reports an invalid keyword. It throws for a new schema, not for a stored or referenced one. */
  refuse(message: string): void
  reference(keyword: string, reference: string): Demand
  /** Tells that a keyword was skipped that counts in another draft. */
  skipped(): void
  /** Whether keywords that no draft has may be assertions. */
  readonly hasUnknownDialect: boolean
}

const TYPES: Readonly<Record<string, number>> = {
  null: TYPE.null,
  boolean: TYPE.boolean,
  string: TYPE.string,
  integer: TYPE.integer,
  number: NUMBERS,
  array: TYPE.array,
  object: TYPE.object,
}
const SIZES = { Length: TYPE.string, Items: TYPE.array, Properties: TYPE.object }

/** The first draft of the keywords that not all drafts have. */
const FIRST_DRAFTS = new Map<string, Draft>([
  ...since(6, 'const contains propertyNames'),
  ...since(7, 'if then else'),
  ...since(2019, 'dependentRequired dependentSchemas minContains maxContains'),
  ...since(2019, 'unevaluatedItems unevaluatedProperties $recursiveRef $dynamicRef'),
  ...since(2020, 'prefixItems'),
  // `nullable` comes from OpenAPI, and Ajv obeys it.
  ...since(ANY_DRAFT, 'nullable'),
])
/** The keywords that do not decide validity. `format` asserts only by an option of a validator. */
const ANNOTATIONS = new Set(
  `$schema $id id $anchor $dynamicAnchor $recursiveAnchor $vocabulary $comment $defs definitions title
  description default examples deprecated readOnly writeOnly format contentEncoding contentMediaType
  contentSchema`.split(/\s+/),
)

function since(draft: Draft, keywords: string) {
  return keywords.split(' ').map((keyword) => [keyword, draft] as const)
}

/** Turns the keywords of one schema into constraints, always in the same order. */
export class Keywords {
  readonly #json: ExactObject
  readonly #at: string
  readonly #draft: Draft
  readonly #schema: Schema
  readonly #context: Context
  readonly #read = new Set<string>()

  constructor(
    json: ExactObject,
    { at, resource }: SchemaLocation,
    schema: Schema,
    context: Context,
  ) {
    this.#json = json
    this.#at = at
    this.#draft = resource.draft
    this.#schema = schema
    this.#context = context
  }

  read(): void {
    for (const keyword of ['$ref', '$dynamicRef', '$recursiveRef']) {
      const reference = this.#get(keyword, 'a string', isString)
      if (reference === undefined) continue
      this.#add(keyword, ALL_TYPES, this.#context.reference(keyword, reference))
      // Up to draft 7, nothing beside a reference counts.
      if (this.#draft > 7) continue
      if (this.#others().length > 0) this.#context.skipped()
      return
    }
    this.#values()
    this.#numbers()
    this.#sizes()
    this.#arrays()
    this.#objects()
    this.#dependencies()
    this.#combinations()
    for (const keyword of this.#context.hasUnknownDialect ? this.#others().sort() : []) {
      this.#unknown(keyword, 'it may be an assertion in the dialect that "$schema" names')
    }
    // The `unevaluated…` keywords come last, since they depend on what the others have evaluated.
    for (const [keyword, about] of [
      ['unevaluatedItems', TYPE.array],
      ['unevaluatedProperties', TYPE.object],
    ] as const) {
      const schema = this.#one(keyword)
      if (schema) this.#add(keyword, about, { kind: 'unevaluated', schema, owner: this.#schema })
    }
  }

  #others(): string[] {
    return Object.keys(this.#json).filter((key) => !this.#read.has(key) && !ANNOTATIONS.has(key))
  }

  #values(): void {
    const names = this.#get(
      'type',
      `equal to one of the allowed values (${Object.keys(TYPES).join(', ')}), or a list of them`,
      isTypes,
    )
    const isNullable = this.#get('nullable', 'true or false', isBoolean)
    if (names !== undefined) {
      const types = [names]
        .flat()
        .reduce((all, name) => all | (TYPES[name] ?? 0), isNullable ? TYPE.null : 0)
      this.#add('type', ALL_TYPES, { kind: 'type', types })
    }
    const only = this.#value('const')
    const lists = {
      const: only === undefined ? undefined : [only],
      enum: this.#get('enum', 'a list', isList),
    }
    for (const [keyword, list] of Object.entries(lists)) {
      if (list === undefined) continue
      this.#add(keyword, ALL_TYPES, {
        kind: 'enum',
        values: new Map(list.map((each) => [valueKey(each), each])),
      })
    }
    const pattern = this.#get('pattern', 'a string', isString)
    if (pattern !== undefined) this.#add('pattern', TYPE.string, { kind: 'pattern', pattern })
  }

  #numbers(): void {
    for (const [keyword, exclusive] of [
      ['minimum', 'exclusiveMinimum'],
      ['maximum', 'exclusiveMaximum'],
    ] as const) {
      const isUpper = keyword === 'maximum'
      const flag = this.#value(exclusive)
      if (isBoolean(flag) && this.#draft !== 4) {
        this.#context.refuse(
          `${this.#at}/${exclusive} must be a number, unless "$schema" names draft 4`,
        )
      }
      for (const each of isBoolean(flag) ? [keyword] : [keyword, exclusive]) {
        const number = this.#get(each, 'a number', isNumber)
        if (number === undefined) continue
        const isExclusive = each === exclusive || flag === true
        this.#add(each, NUMBERS, {
          kind: 'bound',
          isUpper,
          isExclusive,
          limit: decimalOf(number.text),
        })
      }
    }
    const divisor = this.#get('multipleOf', 'a number above 0', isPositive)
    if (divisor)
      this.#add('multipleOf', NUMBERS, { kind: 'multipleOf', divisor: decimalOf(divisor.text) })
  }

  #sizes(): void {
    for (const [size, about] of Object.entries(SIZES)) {
      for (const end of ['min', 'max']) {
        const count = this.#count(end + size)
        if (count === undefined) continue
        this.#add(end + size, about, {
          kind: 'bound',
          isUpper: end === 'max',
          isExclusive: false,
          limit: decimalOf(count.text),
        })
      }
    }
  }

  #arrays(): void {
    const isTuple = isList(this.#value('items')) && this.#draft !== 2020
    const prefix = this.#many('prefixItems')
    const first = isTuple ? this.#many('items') : prefix
    const rest = this.#one(isTuple ? 'additionalItems' : 'items')
    this.#read.add('additionalItems')
    if (isTuple && prefix)
      this.#add('prefixItems', TYPE.array, { kind: 'items', first: prefix, rest: undefined })
    if (first || rest) this.#add('items', TYPE.array, { kind: 'items', first: first ?? [], rest })
    if (this.#get('uniqueItems', 'true or false', isBoolean))
      this.#add('uniqueItems', TYPE.array, { kind: 'uniqueItems' })
    const schema = this.#one('contains')
    const least = Number(this.#count('minContains')?.text ?? 1)
    const most = Number(this.#count('maxContains')?.text ?? Infinity)
    if (schema)
      this.#add('contains', TYPE.array, {
        kind: 'contains',
        schema,
        least,
        most,
        evaluates: this.#draft >= 2020,
      })
  }

  #objects(): void {
    const names = this.#get('required', 'a list of names', isNames) ?? []
    if (names.length > 0) {
      const { properties } = this.#json
      const withDefault = names.filter((name) => {
        const property = isExactObject(properties) ? member(properties, name) : undefined
        return isExactObject(property) && property['default'] !== undefined
      })
      this.#add('required', TYPE.object, {
        kind: 'required',
        names: [...new Set(names)].sort(),
        withDefault: new Set(withDefault),
      })
    }
    const named = this.#byName('properties')
    const patterns = this.#byName('patternProperties')
    const additional = this.#one('additionalProperties')
    if (named.size > 0 || patterns.size > 0 || additional) {
      this.#add('additionalProperties', TYPE.object, {
        kind: 'properties',
        named,
        patterns,
        additional,
      })
    }
    const schema = this.#one('propertyNames')
    if (schema) this.#add('propertyNames', TYPE.object, { kind: 'propertyNames', schema })
  }

  /** Reads the dependency keywords. Later drafts keep `dependencies`, and validators obey it. */
  #dependencies(): void {
    for (const keyword of ['dependencies', 'dependentRequired', 'dependentSchemas']) {
      for (const [name, value] of this.#entries(keyword)) {
        const json = isList(value) ? { required: value } : value
        const schema = this.#context.schemaAt(json, pointer(`${this.#at}/${keyword}`, name))
        this.#add(keyword, TYPE.object, { kind: 'dependency', name, schema })
      }
    }
  }

  #combinations(): void {
    for (const kind of ['allOf', 'anyOf', 'oneOf'] as const) {
      const schemas = this.#many(kind)
      if (schemas) this.#add(kind, ALL_TYPES, { kind, schemas })
    }
    const excluded = this.#one('not')
    if (excluded) this.#add('not', ALL_TYPES, { kind: 'not', schemas: [excluded] })
    const [condition, met = ANYTHING, unmet = ANYTHING] = ['if', 'then', 'else'].map((each) =>
      this.#one(each),
    )
    if (condition) this.#add('if', ALL_TYPES, { kind: 'if', condition, met, unmet })
  }

  #count(keyword: string): JsonNumber | undefined {
    return this.#get(keyword, 'a whole number from 0', isCount)
  }

  #one(keyword: string): Schema | undefined {
    const json = this.#value(keyword)
    return json === undefined ? undefined : this.#context.schemaAt(json, `${this.#at}/${keyword}`)
  }

  #many(keyword: string): readonly Schema[] | undefined {
    return this.#get(keyword, 'a list of schemas', isList)?.map((json, index) =>
      this.#context.schemaAt(json, `${this.#at}/${keyword}/${index}`),
    )
  }

  #byName(keyword: string): ReadonlyMap<string, Schema> {
    const at = `${this.#at}/${keyword}`
    return new Map(
      this.#entries(keyword).map(([name, json]) => [
        name,
        this.#context.schemaAt(json, pointer(at, name)),
      ]),
    )
  }

  #entries(keyword: string): readonly (readonly [string, ExactJson])[] {
    const entries = Object.entries(this.#get(keyword, 'an object', isExactObject) ?? {})
    return entries.sort(([left], [right]) => (left < right ? -1 : 1))
  }

  #get<Value extends ExactJson>(
    keyword: string,
    wanted: string,
    fits: (json: ExactJson) => json is Value,
  ): Value | undefined {
    const json = this.#value(keyword)
    if (json === undefined || fits(json)) return json
    this.#context.refuse(`${this.#at}/${keyword} must be ${wanted}, not ${excerpt(json)}`)
    this.#unknown(keyword, `it is not ${wanted}`)
    return undefined
  }

  #value(keyword: string): ExactJson | undefined {
    const json = this.#json[keyword]
    if (json === undefined) return undefined
    this.#read.add(keyword)
    if (this.#draft >= (FIRST_DRAFTS.get(keyword) ?? 4)) return json
    this.#context.skipped()
    return undefined
  }

  #unknown(keyword: string, why: string): void {
    const text = exactText([keyword, member(this.#json, keyword) ?? null])
    this.#add(keyword, ALL_TYPES, { kind: 'unknown', text, why })
  }

  #add(keyword: string, about: number, demand: Demand): void {
    const constraint: Constraint = { ...demand, about, at: this.#at, keyword }
    this.#schema.constraints.push(constraint)
  }
}

function isString(json: ExactJson): json is string {
  return typeof json === 'string'
}

function isBoolean(json: ExactJson | undefined): json is boolean {
  return typeof json === 'boolean'
}

function isNumber(json: ExactJson): json is JsonNumber {
  return json instanceof JsonNumber
}

function isPositive(json: ExactJson): json is JsonNumber {
  return isNumber(json) && decimalOf(json.text).digits > 0n
}

function isCount(json: ExactJson): json is JsonNumber {
  return isNumber(json) && Number(json.text) >= 0 && isInteger(decimalOf(json.text))
}

function isNames(json: ExactJson): json is readonly string[] {
  return isList(json) && json.every(isString)
}

function isTypes(json: ExactJson): json is string | readonly string[] {
  return (isList(json) ? json : [json]).every(
    (each) => isString(each) && Object.hasOwn(TYPES, each),
  )
}

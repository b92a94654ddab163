import { getOrMake } from '../../../base/get-or-make.ts'
import { compileRe2, type RE2JS, RE2JSException } from '../../../base/re2.ts'
import { isObject, type Json, MAX_NESTED, ownValue } from '../json.ts'
import { referred, type SchemaPart } from './json-schema-document.ts'

type Keywords = { readonly [keyword: string]: Json }

const UPPER_LIMITS = [
  'maximum',
  'exclusiveMaximum',
  'maxLength',
  'maxItems',
  'maxProperties',
  'maxContains',
]
const LOWER_LIMITS = [
  'minimum',
  'exclusiveMinimum',
  'minLength',
  'minItems',
  'minProperties',
  'minContains',
]
/** Keywords that are not understood any further: the writer's schema must have the same. */
const MUST_BE_EQUAL = [
  'pattern',
  'not',
  'if',
  'then',
  'else',
  'contains',
  'propertyNames',
  // Those that lead somewhere have been followed.
  '$ref',
]
/** The writer's schema must have all their entries, and may have more. */
const MUST_BE_CONTAINED = ['dependencies', 'dependentRequired', 'dependentSchemas']
/**
 * Comparing alternatives with alternatives multiplies. A comparison that takes more steps is given
 * up.
 */
const MAX_STEPS = 50_000
/** Of each part. Those of a part count again wherever it is referred to. */
const MAX_PROBLEMS = 20

/**
 * Returns why a value that is valid for `writer` may be invalid for `reader`. A required property
 * with a default may be missing, because Confluent's registry accepts that.
 */
export function problemsReading(reader: SchemaPart, writer: SchemaPart): readonly string[] {
  try {
    return new Comparison().problems(reader, writer, '#')
  } catch (error) {
    if (error instanceof TooComplex) return ['TOO_COMPLEX: the comparison was given up']
    throw error
  }
}

class TooComplex extends Error {}

class Comparison {
  readonly #compared = new Map<Json, Map<Json, readonly string[]>>()
  readonly #merged = new Map<Json, SchemaPart>()
  readonly #patterns = new Map<string, RE2JS | undefined>()
  #steps = 0
  #depth = 0

  problems(readerPart: SchemaPart, writerPart: SchemaPart, at: string): readonly string[] {
    const reader = referred(readerPart)
    const writer = referred(writerPart)
    this.#take(1)
    if (reader.json === true || writer.json === false) return []
    if (reader.json === false) return [`SCHEMA_REMOVED at ${at}: no value is allowed any more`]
    const compared = getOrMake(this.#compared, reader.json, () => new Map())
    const known = compared.get(writer.json)
    if (known !== undefined) return known
    // Schemas can contain themselves.
    compared.set(writer.json, [])
    const all = this.#deeper(() => this.#compare(this.#merge(reader), this.#merge(writer), at))
    const found = all.slice(0, MAX_PROBLEMS)
    compared.set(writer.json, found)
    return found
  }

  #take(steps: number): void {
    this.#steps += steps
    if (this.#steps > MAX_STEPS) throw new TooComplex()
  }

  #compare(reader: SchemaPart, writer: SchemaPart, at: string): readonly string[] {
    const required = partsOf(reader)
    if (required.length > 0) return required.flatMap((each) => this.problems(each, writer, at))
    const fulfilled = partsOf(writer)
    if (fulfilled.length > 0) {
      return fulfilled.some((each) => this.problems(reader, each, at).length === 0)
        ? []
        : [`PRODUCT_TYPE_EXTENDED at ${at}: no part of allOf ensures that a value is allowed`]
    }
    const written = this.#alternatives(writer)
    const own = this.#keywordProblems(reader, writer, at)
    const accepts = (one: SchemaPart, each: SchemaPart) => this.problems(one, each, at).length === 0
    const around = withoutAlternatives(reader)
    const isCovered = written.length > 0 && written.every((each) => accepts(around, each))
    if (own.length > 0 && !isCovered) return own
    const allowed = this.#alternatives(reader)
    if (allowed.length === 0) return []
    const values = written.length === 0 ? [writer] : written
    return values.every((each) => allowed.some((one) => accepts(one, each)))
      ? []
      : [`SUM_TYPE_NARROWED at ${at}: none of the alternatives accepts all values`]
  }

  #keywordProblems(reader: SchemaPart, writer: SchemaPart, at: string): readonly string[] {
    const wanted = keywordsOf(reader)
    const given = keywordsOf(writer)
    return [
      ...typeProblems(wanted, given, at),
      ...valueProblems(wanted, given, at),
      ...limitProblems(wanted, given, at),
      ...MUST_BE_EQUAL.filter(
        (keyword) => wanted[keyword] !== undefined && !isEqual(wanted[keyword], given[keyword]),
      ).map((keyword) => `${upper(keyword)}_CHANGED at ${at}/${keyword}`),
      ...MUST_BE_CONTAINED.flatMap((keyword) => {
        const before = objectIn(given, keyword)
        return Object.entries(objectIn(wanted, keyword))
          .filter(([name, value]) => !isEqual(value, ownValue(before, name)))
          .map(([name]) => `DEPENDENCY_CHANGED at ${at}/${keyword}/${name}`)
      }),
      ...this.#propertyProblems(reader, writer, at),
      ...this.#itemProblems(reader, writer, at),
    ]
  }

  #propertyProblems(reader: SchemaPart, writer: SchemaPart, at: string): readonly string[] {
    const wanted = keywordsOf(reader)
    const given = keywordsOf(writer)
    const properties = objectIn(wanted, 'properties')
    const written = new Set(listIn(given, 'required'))
    const required = listIn(wanted, 'required').filter((name) => {
      const property = ownValue(properties, String(name))
      const hasDefault = isObject(property) && property['default'] !== undefined
      return !written.has(name) && !hasDefault
    })
    const names = new Set([
      ...Object.keys(properties),
      ...Object.keys(objectIn(given, 'properties')),
    ])
    const patterns = new Set(
      [wanted, given].flatMap((each) => Object.keys(objectIn(each, 'patternProperties'))),
    )
    const rest = (part: SchemaPart) => partIn(part, otherProperties(keywordsOf(part)))
    const matching = (part: SchemaPart, pattern: string) => {
      const schema = ownValue(objectIn(keywordsOf(part), 'patternProperties'), pattern)
      return schema === undefined ? rest(part) : partIn(part, schema)
    }
    return [
      ...required.map((name) => `REQUIRED_ATTRIBUTE_ADDED at ${at}/required: ${name}`),
      ...[...names].flatMap((name) =>
        this.problems(
          this.#property(reader, name),
          this.#property(writer, name),
          `${at}/properties/${name}`,
        ),
      ),
      ...[...patterns].flatMap((pattern) =>
        this.problems(
          matching(reader, pattern),
          matching(writer, pattern),
          `${at}/patternProperties/${pattern}`,
        ),
      ),
      ...this.problems(rest(reader), rest(writer), `${at}/additionalProperties`),
    ]
  }

  #itemProblems(reader: SchemaPart, writer: SchemaPart, at: string): readonly string[] {
    const wanted = itemsOf(reader)
    const given = itemsOf(writer)
    const count = Math.max(wanted.first.length, given.first.length)
    const problems: string[] = []
    for (let index = 0; index < count; index++) {
      const own = wanted.first[index] ?? wanted.rest
      problems.push(...this.problems(own, given.first[index] ?? given.rest, `${at}/items/${index}`))
    }
    return [...problems, ...this.problems(wanted.rest, given.rest, `${at}/items`)]
  }

  /** The schema that applies to a property of this name. */
  #property(part: SchemaPart, name: string): SchemaPart {
    const keywords = keywordsOf(part)
    const own = ownValue(objectIn(keywords, 'properties'), name)
    if (own !== undefined) return partIn(part, own)
    const patterns = Object.entries(objectIn(keywords, 'patternProperties'))
    this.#take(patterns.length)
    const matching = patterns.find(([pattern]) => this.#isMatch(pattern, name))
    return partIn(part, matching?.[1] ?? otherProperties(keywords))
  }

  #isMatch(pattern: string, name: string): boolean {
    if (!this.#patterns.has(pattern)) this.#patterns.set(pattern, compiled(pattern))
    return this.#patterns.get(pattern)?.matcher(name).find() ?? false
  }

  /**
   * The schema with the keywords of `allOf`, if they are about different things. Otherwise `allOf`
   * remains.
   */
  #merge(part: SchemaPart): SchemaPart {
    const known = this.#merged.get(part.json)
    if (known !== undefined) return known
    // A schema can contain itself.
    this.#merged.set(part.json, part)
    const merged = this.#deeper(() => this.#mergeParts(part))
    this.#merged.set(part.json, merged)
    return merged
  }

  #mergeParts(part: SchemaPart): SchemaPart {
    const { allOf, ...around } = keywordsOf(part)
    if (!Array.isArray(allOf)) return part
    const keywords = new Map<string, Json>()
    const properties = new Map<string, Json>()
    const names = new Set<Json>()
    for (const each of [around, ...allOf]) {
      const { json, document } = this.#merge(referred(partIn(part, each)))
      // References inside it would resolve in another document.
      if (document !== part.document || !isObject(json)) return part
      const { properties: own = {}, required = [], ...others } = json
      if (others['allOf'] !== undefined) return part
      const areNew = addNew(keywords, others) && isObject(own) && addNew(properties, own)
      if (!areNew || !Array.isArray(required)) return part
      for (const name of required) names.add(name)
    }
    const merged = {
      ...Object.fromEntries(keywords),
      properties: Object.fromEntries(properties),
      required: [...names],
    }
    return { json: merged, document: part.document }
  }

  /**
   * The schemas of `anyOf` or `oneOf`, each with the keywords around it. Empty without these
   * keywords.
   */
  #alternatives(part: SchemaPart): readonly SchemaPart[] {
    const { anyOf, oneOf, ...around } = keywordsOf(part)
    const alternatives = Array.isArray(anyOf) ? anyOf : Array.isArray(oneOf) ? oneOf : []
    this.#take(alternatives.length * Object.keys(around).length)
    return alternatives.map((each) => {
      const { json, document } = referred(partIn(part, each))
      if (!isObject(json) || document !== part.document) return { json, document }
      return { json: { ...around, ...json }, document }
    })
  }

  /** Ends the comparison of schemas that have no end, before it exhausts the stack. */
  #deeper<Result>(run: () => Result): Result {
    if (this.#depth >= MAX_NESTED) throw new TooComplex()
    this.#depth++
    const result = run()
    this.#depth--
    return result
  }
}

function keywordsOf({ json }: SchemaPart): Keywords {
  return isObject(json) ? json : {}
}

function partIn({ document }: SchemaPart, json: Json | undefined): SchemaPart {
  return { json: json ?? true, document }
}

function objectIn(keywords: Keywords, keyword: string): Keywords {
  const value = keywords[keyword]
  return isObject(value) ? value : {}
}

function listIn(keywords: Keywords, keyword: string): readonly Json[] {
  const value = keywords[keyword]
  return Array.isArray(value) ? value : []
}

/** What `allOf` and the keywords around it demand. Empty without this keyword. */
function partsOf(part: SchemaPart): readonly SchemaPart[] {
  const { allOf, ...around } = keywordsOf(part)
  return Array.isArray(allOf) ? [around, ...allOf].map((each) => partIn(part, each)) : []
}

/** False if one of the keys is there with another value. */
function addNew(map: Map<string, Json>, entries: Keywords): boolean {
  return Object.entries(entries).every(([key, value]) => {
    if (map.has(key)) return isEqual(map.get(key), value)
    map.set(key, value)
    return true
  })
}

function isEqual(left: Json | undefined, right: Json | undefined): boolean {
  return JSON.stringify(left) === JSON.stringify(right)
}

function withoutAlternatives(part: SchemaPart): SchemaPart {
  const { anyOf, oneOf, ...around } = keywordsOf(part)
  return anyOf === undefined && oneOf === undefined ? part : partIn(part, around)
}

function typeProblems(reader: Keywords, writer: Keywords, at: string): readonly string[] {
  if (reader['type'] === undefined) return []
  const allowed = [reader['type']].flat()
  const written = writtenTypes(writer)
  const isAllowed = (type: Json) =>
    allowed.includes(type) || (type === 'integer' && allowed.includes('number'))
  if (written.length > 0 && written.every(isAllowed)) return []
  const types = written.length === 0 ? 'any type' : written.join(' or ')
  return [`TYPE_NARROWED at ${at}/type: ${allowed.join(' or ')} instead of ${types}`]
}

/** Empty for any type. */
function writtenTypes(writer: Keywords): readonly Json[] {
  const values = valuesOf(writer)
  if (writer['type'] !== undefined) return [writer['type']].flat()
  return (values ?? []).map((value) => {
    if (value === null) return 'null'
    if (Array.isArray(value)) return 'array'
    return Number.isInteger(value) ? 'integer' : typeof value
  })
}

/** The values of `enum` or `const`; undefined without them. */
function valuesOf(keywords: Keywords): readonly Json[] | undefined {
  const { const: only, enum: values } = keywords
  if (only !== undefined) return [only]
  return Array.isArray(values) ? values : undefined
}

function valueProblems(reader: Keywords, writer: Keywords, at: string): readonly string[] {
  const values = valuesOf(reader)
  if (values === undefined) return []
  const allowed = new Set(values.map((value) => JSON.stringify(value)))
  const missing = valuesOf(writer)?.filter((value) => !allowed.has(JSON.stringify(value)))
  if (missing?.length === 0) return []
  const lost = missing === undefined ? 'any value' : JSON.stringify(missing.slice(0, MAX_PROBLEMS))
  return [`ENUM_ARRAY_NARROWED at ${at}/enum: ${lost} is no longer allowed`]
}

function limitProblems(reader: Keywords, writer: Keywords, at: string): readonly string[] {
  const problem = (keyword: string, isWithin: (given: number, limit: number) => boolean) => {
    const limit = reader[keyword]
    if (typeof limit !== 'number') return []
    const given = writer[keyword]
    if (typeof given === 'number' && isWithin(given, limit)) return []
    const change = given === undefined ? 'ADDED' : 'CHANGED'
    return [`${upper(keyword)}_${change} at ${at}/${keyword}: ${limit}`]
  }
  return [
    ...UPPER_LIMITS.flatMap((keyword) => problem(keyword, (given, limit) => given <= limit)),
    ...LOWER_LIMITS.flatMap((keyword) => problem(keyword, (given, limit) => given >= limit)),
    ...problem('multipleOf', (given, limit) => given % limit === 0),
    ...(reader['uniqueItems'] === true && writer['uniqueItems'] !== true
      ? [`UNIQUE_ITEMS_ADDED at ${at}/uniqueItems`]
      : []),
  ]
}

function compiled(pattern: string): RE2JS | undefined {
  try {
    return compileRe2(pattern)
  } catch (error) {
    if (error instanceof RE2JSException) return undefined
    throw error
  }
}

/** The schema for properties that are not mentioned. */
function otherProperties(keywords: Keywords): Json | undefined {
  return keywords['additionalProperties'] ?? keywords['unevaluatedProperties']
}

/** The schemas of the first items of an array, and that of all others. */
function itemsOf(part: SchemaPart): {
  readonly first: readonly SchemaPart[]
  readonly rest: SchemaPart
} {
  const { items, prefixItems, additionalItems, unevaluatedItems } = keywordsOf(part)
  const first = Array.isArray(prefixItems) ? prefixItems : Array.isArray(items) ? items : []
  const rest = (Array.isArray(items) ? additionalItems : items) ?? unevaluatedItems
  return { first: first.map((each) => partIn(part, each)), rest: partIn(part, rest) }
}

function upper(keyword: string): string {
  return keyword.replace(/[A-Z]/g, '_$&').toUpperCase()
}

import {
  type AvroEnum,
  type AvroField,
  type AvroRecord,
  type AvroType,
  fullName,
  type NamedType,
  type Primitive,
  typeName,
} from './avro-types.ts'

/** Types of the writer that a reader of another type accepts (Avro 1.12, "Schema Resolution"). */
const PROMOTIONS: Readonly<Partial<Record<string, readonly Primitive[]>>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  bytes: ['string'],
  string: ['bytes'],
}
/** A comparison is given up after this many steps, since nested unions multiply the work. */
const MAX_STEPS = 1_000_000
/** Limits recursion. Types refer to each other by name, and so nest deeper than their text. */
const MAX_DEPTH = 1_000
/** The most problems kept for each type, since they are repeated wherever it is used. */
const MAX_PROBLEMS = 20

/**
 * Returns why data of one schema cannot be read with another. Each line begins with the name that
 * Avro's Java library has for the problem, and a JSON pointer into the reader's schema.
 */
export function problemsReading(reader: AvroType, writer: AvroType): readonly string[] {
  try {
    return new Comparison().problems(reader, writer, '')
  } catch (error) {
    if (error instanceof GivenUp) return [error.message]
    throw error
  }
}

/** Ends the whole comparison, without trying the other branches of a union. */
class GivenUp extends Error {}

type Union = Extract<AvroType, { readonly kind: 'union' }>

class Comparison {
  /** Writer's types already compared with each of the reader's. Types may contain themselves. */
  readonly #compared = new Map<AvroType, Map<AvroType, readonly string[]>>()
  readonly #branches = new Map<Union, ReadonlyMap<string, readonly AvroType[]>>()
  #steps = 0
  #depth = 0

  problems(reader: AvroType, writer: AvroType, at: string): readonly string[] {
    this.#step(1)
    const compared = this.#compared.getOrInsertComputed(reader, () => new Map())
    const known = compared.get(writer)
    if (known !== undefined) return known
    compared.set(writer, [])
    if (++this.#depth > MAX_DEPTH)
      throw new GivenUp(`TOO_COMPLEX: types are nested more than ${MAX_DEPTH} deep`)
    const found = this.#compare(reader, writer, at).slice(0, MAX_PROBLEMS)
    this.#depth--
    compared.set(writer, found)
    return found
  }

  #step(count: number): void {
    this.#steps += count
    if (this.#steps > MAX_STEPS)
      throw new GivenUp(`TOO_COMPLEX: the comparison takes more than ${MAX_STEPS} steps`)
  }

  #compare(reader: AvroType, writer: AvroType, at: string): readonly string[] {
    if (writer.kind === 'union') {
      return writer.branches.flatMap((branch) => this.problems(reader, branch, at))
    }
    if (reader.kind === 'union') return this.#inUnion(reader, writer, at)
    if (reader.kind === 'array' && writer.kind === 'array') {
      return this.problems(reader.items, writer.items, `${at}/items`)
    }
    if (reader.kind === 'map' && writer.kind === 'map') {
      return this.problems(reader.values, writer.values, `${at}/values`)
    }
    if ('name' in reader && 'name' in writer && reader.kind === writer.kind) {
      return this.#named(reader, writer, at)
    }
    const isReadable =
      reader.kind === writer.kind || PROMOTIONS[reader.kind]?.some((each) => each === writer.kind)
    return isReadable
      ? []
      : [`TYPE_MISMATCH at ${at || '/'}: ${reader.kind} cannot be read from ${writer.kind}`]
  }

  /** Compares two named types. Namespaces do not matter, except in aliases. */
  #named(reader: NamedType, writer: NamedType, at: string): readonly string[] {
    this.#step(reader.aliases.length)
    if (reader.name !== writer.name && !reader.aliases.includes(fullName(writer))) {
      return [`NAME_MISMATCH at ${at}/name: ${reader.name} instead of ${writer.name}`]
    }
    if (reader.kind === 'record' && writer.kind === 'record')
      return this.#records(reader, writer, at)
    if (reader.kind === 'enum' && writer.kind === 'enum') return this.#enums(reader, writer, at)
    if (
      reader.kind === 'fixed' &&
      writer.kind === 'fixed' &&
      reader.sizeBytes !== writer.sizeBytes
    ) {
      return [
        `FIXED_SIZE_MISMATCH at ${at}/size: ${reader.sizeBytes} bytes instead of ${writer.sizeBytes}`,
      ]
    }
    return []
  }

  #inUnion(reader: Union, writer: AvroType, at: string): readonly string[] {
    const byName = this.#branches.getOrInsertComputed(reader, () => branchesByName(reader))
    const keys = 'name' in writer ? new Set([fullName(writer), writer.name]) : ['']
    let closest: readonly string[] = []
    for (const key of keys) {
      for (const branch of byName.get(key) ?? []) {
        const problems = this.problems(branch, writer, at)
        if (problems.length === 0) return []
        if (branch.kind === writer.kind) closest = problems
      }
    }
    return [
      `MISSING_UNION_BRANCH at ${at || '/'}: the union has no type for ${typeName(writer)}`,
      ...closest,
    ]
  }

  #records(reader: AvroRecord, writer: AvroRecord, at: string): readonly string[] {
    this.#step(writer.fields.length)
    const byName = new Map(writer.fields.map((field) => [field.name, field]))
    return reader.fields.flatMap((field, index) => {
      const place = `${at}/fields/${index}`
      const written = this.#writerField(field, byName, place)
      if (written !== undefined) {
        const problems = this.problems(field.type, written.type, `${place}/type`)
        return problems.map((each) =>
          each.endsWith(')') ? each : `${each} (field ${reader.name}.${field.name})`,
        )
      }
      const problem = `READER_FIELD_MISSING_DEFAULT_VALUE at ${place}: it has no default, and the other schema lacks it (field ${reader.name}.${field.name})`
      return field.defaultValue === undefined ? [problem] : []
    })
  }

  #writerField(
    { name, aliases }: AvroField,
    byName: ReadonlyMap<string, AvroField>,
    at: string,
  ): AvroField | undefined {
    this.#step(1 + aliases.length)
    const [first, second] = [name, ...new Set(aliases)].filter((each) => byName.has(each))
    if (second !== undefined) {
      throw new GivenUp(
        `AMBIGUOUS_FIELD at ${at}/aliases: ${name} matches both ${first} and ${second} of the other schema`,
      )
    }
    return first === undefined ? undefined : byName.get(first)
  }

  #enums(reader: AvroEnum, writer: AvroEnum, at: string): readonly string[] {
    this.#step(reader.symbols.length + writer.symbols.length)
    const known = new Set<string | undefined>(reader.symbols)
    const missing = writer.symbols.filter((symbol) => !known.has(symbol))
    if (missing.length === 0 || known.has(reader.defaultSymbol)) return []
    return [`MISSING_ENUM_SYMBOLS at ${at}/symbols: ${missing.slice(0, MAX_PROBLEMS).join(', ')}`]
  }
}

/** Lists the branches under each name by which they can match, and unnamed ones under ''. */
function branchesByName({ branches }: Union): ReadonlyMap<string, readonly AvroType[]> {
  const byName = new Map<string, AvroType[]>()
  for (const branch of branches) {
    const keys = 'name' in branch ? [fullName(branch), branch.name, ...branch.aliases] : ['']
    for (const key of new Set(keys)) byName.getOrInsertComputed(key, () => []).push(branch)
  }
  return byName
}

import { getOrMake } from '../../../base/get-or-make.ts'
import type { AvroEnum, AvroField, AvroRecord, AvroType, Primitive } from './avro-types.ts'

/** Types of the writer that a reader of another type accepts (Avro 1.12, "Schema Resolution"). */
const PROMOTIONS: Readonly<Partial<Record<string, readonly Primitive[]>>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  bytes: ['string'],
  string: ['bytes'],
}
/** Unions in unions multiply. A comparison that takes more steps is given up. */
const MAX_STEPS = 50_000
/** Of each type. Those of a type count again wherever it is used. */
const MAX_PROBLEMS = 20

/**
 * Returns why data of one schema cannot be read with another. Each line begins with the name that
 * Avro's Java library has for the problem, and a JSON pointer into the reader's schema.
 */
export function problemsReading(reader: AvroType, writer: AvroType): readonly string[] {
  return new Comparison().problems(reader, writer, '')
}

class Comparison {
  /** Writer's types already compared with each of the reader's. Types may contain themselves. */
  readonly #compared = new Map<AvroType, Map<AvroType, readonly string[]>>()
  #steps = 0

  problems(reader: AvroType, writer: AvroType, at: string): readonly string[] {
    if (this.#steps++ > MAX_STEPS) return [`TOO_COMPLEX at ${at}: the comparison was given up`]
    const compared = getOrMake(this.#compared, reader, () => new Map())
    const known = compared.get(writer)
    if (known !== undefined) return known
    compared.set(writer, [])
    const found = this.#compare(reader, writer, at).slice(0, MAX_PROBLEMS)
    compared.set(writer, found)
    return found
  }

  #compare(reader: AvroType, writer: AvroType, at: string): readonly string[] {
    if (writer.kind === 'union') {
      return writer.branches.flatMap((branch) => this.problems(reader, branch, at))
    }
    if (reader.kind === 'union') return this.#inUnion(reader.branches, writer, at)
    if (reader.kind === 'array' && writer.kind === 'array') {
      return this.problems(reader.items, writer.items, `${at}/items`)
    }
    if (reader.kind === 'map' && writer.kind === 'map') {
      return this.problems(reader.values, writer.values, `${at}/values`)
    }
    if (reader.kind === 'record' && writer.kind === 'record') {
      return this.#records(reader, writer, at)
    }
    if (reader.kind === 'enum' && writer.kind === 'enum') return enums(reader, writer, at)
    if (reader.kind === 'fixed' && writer.kind === 'fixed') {
      if (!hasName(reader, writer)) return [nameMismatch(reader, writer, at)]
      const { sizeBytes } = writer
      if (reader.sizeBytes === sizeBytes) return []
      return [
        `FIXED_SIZE_MISMATCH at ${at}/size: ${reader.sizeBytes} bytes instead of ${sizeBytes}`,
      ]
    }
    const isReadable =
      reader.kind === writer.kind || PROMOTIONS[reader.kind]?.some((each) => each === writer.kind)
    return isReadable
      ? []
      : [`TYPE_MISMATCH at ${at || '/'}: ${reader.kind} cannot be read from ${writer.kind}`]
  }

  #inUnion(branches: readonly AvroType[], writer: AvroType, at: string): readonly string[] {
    const isThere = branches.some((branch) => this.problems(branch, writer, at).length === 0)
    const name = 'name' in writer ? writer.name : writer.kind
    return isThere
      ? []
      : [`MISSING_UNION_BRANCH at ${at || '/'}: the union has no type for ${name}`]
  }

  #records(reader: AvroRecord, writer: AvroRecord, at: string): readonly string[] {
    if (!hasName(reader, writer)) return [nameMismatch(reader, writer, at)]
    const byName = new Map(writer.fields.map((field) => [field.name, field]))
    return reader.fields.flatMap((field, index) => {
      const place = `${at}/fields/${index}`
      const written = writerField(field, byName)
      if (written !== undefined) return this.problems(field.type, written.type, `${place}/type`)
      const hasDefault =
        field.defaultValue !== undefined ||
        (field.type.kind === 'enum' && field.type.defaultSymbol !== undefined)
      const problem = `READER_FIELD_MISSING_DEFAULT_VALUE at ${place}: ${field.name} has no default, and the other schema lacks it`
      return hasDefault ? [] : [problem]
    })
  }
}

function writerField(
  { name, aliases }: AvroField,
  byName: ReadonlyMap<string, AvroField>,
): AvroField | undefined {
  const written = [name, ...aliases].find((each) => byName.has(each))
  return written === undefined ? undefined : byName.get(written)
}

function enums(reader: AvroEnum, writer: AvroEnum, at: string): readonly string[] {
  if (!hasName(reader, writer)) return [nameMismatch(reader, writer, at)]
  const known = new Set(reader.symbols)
  const missing = writer.symbols.filter((symbol) => !known.has(symbol))
  if (missing.length === 0 || reader.defaultSymbol !== undefined) return []
  return [`MISSING_ENUM_SYMBOLS at ${at}/symbols: ${missing.slice(0, MAX_PROBLEMS).join(', ')}`]
}

type NamedType = Extract<AvroType, { readonly name: string }>

/** Namespaces do not matter, except in aliases. */
function hasName(reader: NamedType, writer: NamedType): boolean {
  const full = writer.namespace === '' ? writer.name : `${writer.namespace}.${writer.name}`
  return reader.name === writer.name || reader.aliases.includes(full)
}

function nameMismatch(reader: NamedType, writer: NamedType, at: string): string {
  return `NAME_MISMATCH at ${at}/name: ${reader.name} instead of ${writer.name}`
}

import {
  type Container,
  type Element,
  type Field,
  type Label,
  type Message,
  mapOf,
  type ProtoFile,
  SCALARS,
} from './proto-file.ts'

const MAX_PROBLEMS = 100
const MAX_PROBLEM_LENGTH = 1_000

/** Groups the scalar types that have the same wire format, if the value fits. */
const SCALAR_GROUPS: Readonly<Record<string, string>> = {
  int32: 'number',
  int64: 'number',
  uint32: 'number',
  uint64: 'number',
  bool: 'number',
  sint32: 'signed number',
  sint64: 'signed number',
  string: 'text',
  bytes: 'text',
  fixed32: 'fixed32',
  sfixed32: 'fixed32',
  fixed64: 'fixed64',
  sfixed64: 'fixed64',
  float: 'float',
  double: 'double',
}

/**
 * Returns why data of one file cannot be read with another, by the rules of Confluent's registry:
 * messages are matched by name, and fields by number. Enums, services, options and extensions may
 * change freely.
 */
export function problemsReading(reader: ProtoFile, writer: ProtoFile): readonly string[] {
  return new Comparison(reader, writer).problems()
}

/** Two versions of an imported message, and the first field that has led to them. */
type Imported = readonly [reader: Message, writer: Message, at: string]

class Comparison {
  readonly #reader: ProtoFile
  readonly #writer: ProtoFile
  readonly #compared = new Map<Message, Set<Message>>()
  /** The imported messages to compare. A chain of fields can be too long for recursion. */
  readonly #imported: Imported[] = []
  readonly #problems: string[] = []

  constructor(reader: ProtoFile, writer: ProtoFile) {
    this.#reader = reader
    this.#writer = writer
  }

  problems(): readonly string[] {
    const [next, old] = [this.#reader.packageName, this.#writer.packageName]
    if (next !== old) this.#add(`PACKAGE_CHANGED: ${next || 'none'} instead of ${old || 'none'}`)
    this.#types(this.#reader, this.#writer)
    for (const [reader, writer, at] of this.#imported) {
      const before = this.#problems.length
      this.#messages(reader, writer)
      if (this.#problems.length === before) continue
      this.#add(`FIELD_NAMED_TYPE_CHANGED: ${at} has another version of ${reader.fullName}`)
    }
    return this.#problems
  }

  #add(problem: string): void {
    if (this.#problems.length < MAX_PROBLEMS) {
      this.#problems.push(problem.slice(0, MAX_PROBLEM_LENGTH))
    }
  }

  #types(reader: Container, writer: Container): void {
    const byName = new Map(reader.messages.map((each) => [each.name, each]))
    for (const old of writer.messages) {
      // A map's entry type is skipped here, and compared along with the map field.
      if (old.isMapEntry) continue
      const next = byName.get(old.name)
      if (next !== undefined) this.#messages(next, old)
      else if (!old.isImplicit) this.#add(`MESSAGE_REMOVED: ${localName(old)}`)
    }
  }

  #messages(reader: Message, writer: Message): void {
    const compared = this.#compared.getOrInsertComputed(reader, () => new Set())
    if (reader === writer || compared.has(writer)) return
    compared.add(writer)
    const name = localName(reader)
    const nextFields = new Map(reader.fields.map((each) => [each.number, each]))
    const oldFields = new Map(writer.fields.map((each) => [each.number, each]))
    this.#oneofs(reader, oldFields)
    // A field may be removed from a oneof only if the whole oneof is removed.
    const remaining = new Set([
      ...reader.oneofs.map((oneof) => oneof.name),
      ...writer.fields.map(({ number, oneof }) => nextFields.has(number) && oneof?.name),
    ])
    for (const [number, old] of oldFields) {
      const next = nextFields.get(number)
      if (next !== undefined) this.#fields(next, old, `${name}.${number}`)
      else if (old.isRequired) this.#add(`REQUIRED_FIELD_REMOVED: ${name}.${number}`)
      else if (old.oneof !== undefined && remaining.has(old.oneof.name)) {
        this.#add(`ONEOF_FIELD_REMOVED: ${name}.${old.oneof.name}.${number}`)
      }
    }
    for (const { number, isRequired } of reader.fields) {
      if (isRequired && !oldFields.has(number)) this.#add(`REQUIRED_FIELD_ADDED: ${name}.${number}`)
    }
    this.#types(reader, writer)
  }

  /** Checks that a oneof's fields excluded each other before, or the reader would lose some. */
  #oneofs(reader: Message, oldFields: ReadonlyMap<number, Field>): void {
    const origins = new Map<Element, Set<Element>>()
    for (const { oneof, number } of reader.fields) {
      const old = oldFields.get(number)
      if (oneof && old) origins.getOrInsertComputed(oneof, () => new Set()).add(old.oneof ?? old)
    }
    for (const [oneof, from] of origins) {
      if (from.size === 1) continue
      const moved = [...from].filter((origin) => 'number' in origin).length
      const problem = moved > 1 ? 'MULTIPLE_FIELDS_MOVED_TO_ONEOF' : 'FIELD_MOVED_TO_EXISTING_ONEOF'
      this.#add(`${problem}: ${localName(reader)}.${oneof.name}`)
    }
  }

  #fields(reader: Field, writer: Field, at: string): void {
    const [nextMap, oldMap] = [mapOf(reader), mapOf(writer)]
    if (nextMap !== undefined && oldMap !== undefined) {
      this.#values(nextMap.key, oldMap.key, `the key of ${at}`)
      this.#values(nextMap.value, oldMap.value, `the value of ${at}`)
    } else if (this.#values(reader, writer, at) && groupOf(reader) !== 'text') {
      // Confluent's registry compares only labels that are written, so not a plain field of proto3.
      const [next, old] = [labelOf(reader), labelOf(writer)]
      if (next && old && next !== old) {
        this.#add(`FIELD_NUMERIC_LABEL_CHANGED: ${at} is ${next} instead of ${old}`)
      }
    }
  }

  /** Compares the types of two fields. Returns true for scalars with the same wire format. */
  #values(reader: Field, writer: Field, at: string): boolean {
    const [kind, oldKind] = [kindOf(reader), kindOf(writer)]
    const change = `${at} is ${typeNameOf(reader)} instead of ${typeNameOf(writer)}`
    if (kind !== oldKind)
      this.#add(`FIELD_KIND_CHANGED: ${at} is a ${kind} instead of a ${oldKind}`)
    else if (kind !== 'scalar') {
      if (!this.#isSameMessage(reader, writer, at)) this.#add(`FIELD_NAMED_TYPE_CHANGED: ${change}`)
    } else if (groupOf(reader) === groupOf(writer)) return true
    else this.#add(`FIELD_SCALAR_KIND_CHANGED: ${change}`)
    return false
  }

  /** Compares message types by their local names, since a message may move to another package. */
  #isSameMessage(reader: Field, writer: Field, at: string): boolean {
    const [next, old] = [reader.type, writer.type]
    if (next?.kind !== 'message' || old?.kind !== 'message') {
      return reader.typeName === writer.typeName
    }
    if (localName(next) !== localName(old)) return false
    if (next.file !== this.#reader || old.file !== this.#writer)
      this.#imported.push([next, old, at])
    return true
  }
}

function kindOf(field: Field): 'scalar' | 'map' | 'group' | 'message' {
  if (field.type?.kind === 'enum' || SCALARS.has(field.typeName)) return 'scalar'
  if (mapOf(field) !== undefined) return 'map'
  return field.isDelimited ? 'group' : 'message'
}

/** Returns a scalar's entry in `SCALAR_GROUPS`. Enums are sent as numbers. */
function groupOf({ type, typeName }: Field): string | undefined {
  return type?.kind === 'enum' ? 'number' : SCALAR_GROUPS[typeName]
}

function labelOf({ label, isRequired }: Field): Label | undefined {
  return isRequired ? 'required' : label
}

function typeNameOf({ type, typeName }: Field): string {
  return type?.fullName ?? typeName
}

/** Returns a message's full name without its package. */
function localName({ fullName, file }: Message): string {
  return file?.packageName ? fullName.slice(file.packageName.length + 1) : fullName
}

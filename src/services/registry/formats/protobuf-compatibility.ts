import protobufjs from 'protobufjs'
import { getOrMake } from '../../../base/get-or-make.ts'

/** Types of a group have the same wire format, if the value fits. */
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
 * Returns why data of one set of messages cannot be read with another, by the rules of Confluent's
 * registry: messages are matched by name, and fields by number.
 */
export function problemsReading(
  reader: protobufjs.NamespaceBase,
  writer: protobufjs.NamespaceBase,
): readonly string[] {
  return new Comparison().types(reader, writer)
}

class Comparison {
  readonly #compared = new Map<protobufjs.Type, Set<protobufjs.Type>>()

  types(reader: protobufjs.NamespaceBase, writer: protobufjs.NamespaceBase): readonly string[] {
    return writer.nestedArray.flatMap((old) => {
      if (!(old instanceof protobufjs.Type)) return []
      const next = reader.nested?.[old.name]
      return next instanceof protobufjs.Type
        ? this.#messages(next, old)
        : [`MESSAGE_REMOVED: ${old.name}`]
    })
  }

  #messages(reader: protobufjs.Type, writer: protobufjs.Type): readonly string[] {
    const compared = getOrMake(this.#compared, reader, () => new Set())
    if (compared.has(writer)) return []
    compared.add(writer)
    const numbers = new Set([...writer.fieldsArray, ...reader.fieldsArray].map(({ id }) => id))
    return [
      ...[...numbers].flatMap((id) =>
        this.#fields(reader.fieldsById[id], writer.fieldsById[id], `${reader.name}.${id}`),
      ),
      ...reader.oneofsArray.flatMap((oneof) => oneofProblems(oneof, writer, reader)),
      ...this.types(reader, writer),
    ]
  }

  #fields(
    reader: protobufjs.Field | undefined,
    writer: protobufjs.Field | undefined,
    at: string,
  ): readonly string[] {
    if (reader === undefined) return writer?.required ? [`REQUIRED_FIELD_REMOVED: ${at}`] : []
    if (writer === undefined) return reader.required ? [`REQUIRED_FIELD_ADDED: ${at}`] : []
    const isMap = reader instanceof protobufjs.MapField
    if (isMap !== writer instanceof protobufjs.MapField) return [`FIELD_KIND_CHANGED: ${at}`]
    if (isMap && writer instanceof protobufjs.MapField) {
      const hasSameKeys = SCALAR_GROUPS[reader.keyType] === SCALAR_GROUPS[writer.keyType]
      if (!hasSameKeys) return [`FIELD_SCALAR_KIND_CHANGED: the keys of ${at}`]
    }
    const { resolvedType: next } = reader
    const { resolvedType: old } = writer
    if (next instanceof protobufjs.Type !== old instanceof protobufjs.Type) {
      return [`FIELD_KIND_CHANGED: ${at}`]
    }
    if (next instanceof protobufjs.Type && old instanceof protobufjs.Type) {
      return next.name === old.name
        ? this.#messages(next, old)
        : [`FIELD_NAMED_TYPE_CHANGED: ${at} is ${next.name} instead of ${old.name}`]
    }
    if (groupOf(reader) !== groupOf(writer)) {
      return [`FIELD_SCALAR_KIND_CHANGED: ${at} is ${reader.type} instead of ${writer.type}`]
    }
    // Repeated numbers are packed, which readers of a single one do not understand.
    const isPacked = groupOf(reader) !== 'text' && reader.repeated !== writer.repeated
    return isPacked ? [`FIELD_NUMERIC_LABEL_CHANGED: ${at}`] : []
  }
}

/** Enums are sent as numbers. */
function groupOf({ type, resolvedType }: protobufjs.Field): string {
  return resolvedType instanceof protobufjs.Enum ? 'number' : (SCALAR_GROUPS[type] ?? type)
}

/**
 * Where the writer's field was: fields of one oneof exclude each other, any others may be set
 * together.
 */
function originOf(field: protobufjs.Field): protobufjs.Field | protobufjs.OneOf {
  const { partOf } = field
  return partOf === null || partOf.isProto3Optional ? field : partOf
}

/**
 * Fields of a oneof must have excluded each other before: of several, the reader would keep the
 * last.
 */
function oneofProblems(
  oneof: protobufjs.OneOf,
  writer: protobufjs.Type,
  reader: protobufjs.Type,
): readonly string[] {
  if (oneof.isProto3Optional) return []
  const at = `${reader.name}.${oneof.name}`
  const before = oneof.fieldsArray.flatMap(({ id }) => writer.fieldsById[id] ?? [])
  const [origin, ...others] = new Set(before.map(originOf))
  if (others.length > 0) return [`MULTIPLE_FIELDS_MOVED_TO_ONEOF: ${at}`]
  if (!(origin instanceof protobufjs.OneOf)) return []
  const removed = origin.fieldsArray.filter(({ id }) => reader.fieldsById[id] === undefined)
  return removed.map(({ id }) => `ONEOF_FIELD_REMOVED: ${at}.${id}`)
}

/**
 * Builds a .proto file from a Connect schema, and writes values in it. Unlike in Confluent's
 * converter, null differs from zero, and a field keeps its number in all versions.
 */
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { compile } from '../../../schemas/formats/proto-compiler.ts'
import type { Message } from '../../../schemas/formats/proto-file.ts'
import { withSchemaId } from '../../../schemas/wire-format.ts'
import type { Field, MapSchema, Schema, StructSchema, Value } from '../../data/schema.ts'
import { inField, itemsOf } from '../../data/values.ts'
import { ConnectError, DataError } from '../../errors.ts'
import type { Config } from '../../plugins/definition.ts'
import { simpleName } from '../../plugins/names.ts'
import type { Converter } from '../../plugins/task.ts'
import { scrubName } from '../avro/names.ts'
import { framedWriter, registeredId } from './framed-writer.ts'
import { NULL_OF, optionText, type Params, paramsOf, schemaText } from './protobuf-meta.ts'
import {
  logicalMessageOf,
  messageType,
  type ProtoType,
  SCALAR_TYPES,
  type Write,
  wrapperOf,
  writePlain,
} from './protobuf-types.ts'
import type { RegistryClient } from './registry-client.ts'

interface FileContext {
  readonly config: Config
  readonly setting: string
  readonly imports: Set<string>
  unnamed: number
}

const UNNAMED = 'ConnectDefault'

export function protobufWriter(
  registry: RegistryClient,
  config: Config,
  isKey: boolean,
): Converter['toBytes'] {
  const encoderOf = async (subject: string, schema: Schema) => {
    const latest = await registry.latest(subject)
    const [previous] =
      latest?.schemaType === 'PROTOBUF'
        ? compile(latest.schema, latest.references, true).file.messages
        : []
    const { setting } = registry
    const file = { config, setting, imports: new Set<string>(), unnamed: schema.name ? 0 : 1 }
    const root = new MessageBuilder(file, previous)
    const [fullName, write] = root.ofRoot(schema)
    const packageName = fullName.split('.').slice(0, -1).join('.')
    const lines = [
      'syntax = "proto3";',
      packageName && `package ${packageName};`,
      ...[...file.imports].map((path) => `import "${path}";`),
      root.text(simpleName(fullName)),
    ]
    const id = await registeredId(registry, config, subject, lines.join('\n'), 'PROTOBUF')
    return (value: Value) => {
      // The zero says that the message is the first of its file.
      const writer = new BinaryWriter().uint32(0)
      write(writer, value)
      return withSchemaId(id, writer.finish())
    }
  }
  return framedWriter(registry, config, isKey, { name: 'Protobuf', recordName, encoderOf })
}

function recordName({ name = `${UNNAMED}1` }: Schema): string {
  return name.split('.').map(scrubName).join('.')
}

class MessageBuilder {
  readonly #file: FileContext
  /** The message of the same name in the latest version of the subject. */
  readonly #previous: Message | undefined
  readonly #numbers: Map<string, number>
  #lastNumber: number
  /** The names that fields and nested messages have taken. */
  readonly #names = new Set<string>()
  readonly #nested = new Map<string, ProtoType>()
  readonly #lines: string[] = []

  constructor(file: FileContext, previous: Message | undefined) {
    this.#file = file
    this.#previous = previous
    this.#numbers = new Map(previous?.fields.map(({ name, number }) => [name, number]))
    const taken = [
      ...this.#numbers.values(),
      ...(previous?.reservedRanges ?? []).map(({ to }) => to),
    ]
    this.#lastNumber = taken.reduce((one, other) => Math.max(one, other), 0)
  }

  ofRoot(schema: Schema): [fullName: string, Write] {
    if (schema.type === 'struct') return [recordName(schema), this.#ofFields(schema.fields)]
    if (schema.type === 'array' || schema.type === 'map') {
      throw new DataError(`Protobuf has no ${schema.type} by itself: wrap it with HoistField`)
    }
    const type = SCALAR_TYPES[schema.type]
    const number = this.#declare(type.name, this.#unique('value'), paramsOf(schema))
    return [wrapperOf(type).name.slice(1), (to, value) => writePlain(to, number, type, value)]
  }

  /** Returns the message's text. It reserves the numbers of dropped fields against reuse. */
  text(name: string): string {
    const dropped = [...this.#numbers].filter(([field]) => !this.#names.has(field))
    const ranges = [
      ...(this.#previous?.reservedRanges ?? []),
      ...dropped.map(([, number]) => ({ from: number, to: number })),
    ].sort((one, other) => one.from - other.from)
    const reserved = ranges.map(({ from, to }) => `reserved ${from} to ${to};`)
    return [`message ${name} {`, ...reserved, ...this.#lines, '}'].join('\n')
  }

  #ofFields(given: readonly Field[]): Write {
    const fields = given.map(({ name, schema }) => ({ name: this.#fieldName(name), schema }))
    // The schema's own fields are numbered before any `…_is_null` field is added.
    for (const { name } of fields) this.#numberOf(name)
    const writers = fields.map((field) => this.#field(field))
    return (writer, value) => {
      const values = itemsOf(value)
      let index = 0
      try {
        for (; index < writers.length; index++) writers[index]?.(writer, values[index] ?? null)
      } catch (error) {
        throw inField(given[index]?.name ?? '', error)
      }
    }
  }

  #field({ name, schema }: Field): Write {
    if (schema.type === 'array' || schema.type === 'map') return this.#repeated({ name, schema })
    const { isOptional, defaultValue = null } = schema
    const type = this.#typeOf(schema)
    const isScalar = Object.values(SCALAR_TYPES).includes(type)
    const label = isScalar && isOptional ? 'optional ' : ''
    const number = this.#declare(label + type.name, name, paramsOf(schema))
    return (writer, value) => {
      if (value === null && isOptional) return
      const present = value ?? defaultValue
      if (present === null) throw new DataError('the value is null, but its schema is not optional')
      if (isScalar && !isOptional) writePlain(writer, number, type, present)
      else type.write(writer.tag(number, type.wireType), present)
    }
  }

  #repeated({ name, schema }: Field): Write {
    const each = schema.type === 'array' ? schema.items : schema
    if (schema.type === 'array' && each.type === 'map') throw this.#unfit('an array of maps')
    const type = this.#typeOf(each)
    const number = this.#declare(`repeated ${type.name}`, name, paramsOf(each))
    const ofNull =
      schema.isOptional &&
      this.#declare('bool', this.#unique(`${name}_is_null`), { [NULL_OF]: name })
    return (writer, value) => {
      if (value === null && ofNull) return writePlain(writer, ofNull, SCALAR_TYPES.boolean, true)
      const items = itemsOf(value ?? schema.defaultValue)
      if (items.includes(null)) throw this.#unfit('null in an array')
      const isPacked = type.wireType !== WireType.LengthDelimited && items.length > 0
      if (isPacked) writer.tag(number, WireType.LengthDelimited).fork()
      for (const item of items)
        type.write(isPacked ? writer : writer.tag(number, type.wireType), item)
      if (isPacked) writer.join()
    }
  }

  /** Returns the Protobuf type of a schema, or for a map the type of its entries. */
  #typeOf(schema: Schema): ProtoType {
    if (schema.type === 'array') throw this.#unfit('an array of arrays')
    if (schema.type === 'struct' || schema.type === 'map') {
      // Fields share a message if they differ only in whether they may be null.
      const shape = schemaText({ ...schema, isOptional: true, defaultValue: null })
      return this.#nested.getOrInsertComputed(shape, () => this.#message(schema))
    }
    const scalar = SCALAR_TYPES[schema.type]
    const wraps = schema.isOptional && this.#file.config['wrapper.for.nullables'] === 'true'
    const type = logicalMessageOf(schema) ?? (wraps ? wrapperOf(scalar) : scalar)
    if (type.file !== undefined) this.#file.imports.add(type.file)
    return type
  }

  #message(schema: StructSchema | MapSchema): ProtoType {
    const given = scrubName(simpleName(schema.name ?? `${UNNAMED}${++this.#file.unnamed}`))
    const name = this.#unique(schema.type === 'map' ? `${given}Entry` : given, 'Message')
    const previous = this.#previous?.messages.find((each) => each.name === name)
    const inner = new MessageBuilder(this.#file, previous)
    const write = inner.#ofFields(
      schema.type === 'struct'
        ? schema.fields
        : [
            { name: 'key', schema: schema.keys },
            { name: 'value', schema: schema.values },
          ],
    )
    this.#lines.push(inner.text(name))
    return messageType(name, write)
  }

  /** Returns the number of the field. */
  #declare(type: string, name: string, params: Params): number {
    const [number, option] = [this.#numberOf(name), optionText(params)]
    if (option !== '') this.#file.imports.add('confluent/meta.proto')
    this.#lines.push(`${type} ${name} = ${number}${option};`)
    return number
  }

  #numberOf(name: string): number {
    return this.#numbers.getOrInsertComputed(name, () => ++this.#lastNumber)
  }

  #fieldName(given: string): string {
    const { config, setting } = this.#file
    const name =
      config['scrub.invalid.names'] === 'true' ? scrubName(given).replace(/^_/, 'x_') : given
    if (/^[A-Za-z_]\w*$/.test(name) && !this.#names.has(name)) return this.#unique(name)
    throw new ConnectError(
      `Protobuf cannot name the field ${JSON.stringify(given)}. Rename it, or set ${setting}.scrub.invalid.names=true.`,
    )
  }

  #unique(wanted: string, suffix = ''): string {
    let name = this.#names.has(wanted) ? wanted + suffix : wanted
    for (let count = 2; this.#names.has(name); count++) name = wanted + suffix + count
    this.#names.add(name)
    return name
  }

  #unfit(what: string): DataError {
    return new DataError(
      `Protobuf cannot hold ${what}: set ${this.#file.setting} to AvroConverter or JsonConverter`,
    )
  }
}

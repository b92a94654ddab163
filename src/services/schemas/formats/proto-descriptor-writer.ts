import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'
import type { CompiledFile } from './proto-compiler.ts'
import {
  EDITIONS,
  type Element,
  type Enum,
  type Field,
  fieldsIn,
  type Import,
  type Message,
  type MethodType,
  type ProtoFile,
  SCALARS,
  type Service,
} from './proto-file.ts'
import { escapedBytes, textOf } from './proto-literals.ts'
import { defaultOf } from './proto-options.ts'

const LABELS = {
  optional: wkt.FieldDescriptorProto_Label.OPTIONAL,
  required: wkt.FieldDescriptorProto_Label.REQUIRED,
  repeated: wkt.FieldDescriptorProto_Label.REPEATED,
}
const VISIBILITIES = {
  local: wkt.SymbolVisibility.VISIBILITY_LOCAL,
  export: wkt.SymbolVisibility.VISIBILITY_EXPORT,
}

/**
 * Returns the `FileDescriptorProto` in base64 that protoc puts into generated code. With
 * `hasEntriesLast`, the entries of maps follow the other messages instead of standing among them.
 */
export function descriptorOf(compiled: CompiledFile, hasEntriesLast: boolean): string {
  const proto = create(wkt.FileDescriptorProtoSchema, new Writer(compiled, hasEntriesLast).file())
  return textOf(toBinary(wkt.FileDescriptorProtoSchema, proto), 'base64')
}

class Writer {
  readonly #compiled: CompiledFile
  readonly #hasEntriesLast: boolean

  constructor(compiled: CompiledFile, hasEntriesLast: boolean) {
    this.#compiled = compiled
    this.#hasEntriesLast = hasEntriesLast
  }

  file(): MessageInitShape<typeof wkt.FileDescriptorProtoSchema> {
    const { file } = this.#compiled
    const { syntax, packageName } = file
    const all = this.#imports()
    const imports = all.filter(({ modifier }) => modifier !== 'option')
    const indexesOf = (wanted: Import['modifier']) =>
      imports.flatMap(({ modifier }, index) => (modifier === wanted ? [index] : []))
    const edition = EDITIONS.get(syntax)
    return {
      ...this.#element(file, wkt.FileOptionsSchema),
      ...(packageName !== '' && { package: packageName }),
      ...(syntax === 'proto3' && { syntax }),
      ...(edition !== undefined && { syntax: 'editions', edition }),
      dependency: imports.map(({ path }) => path),
      publicDependency: indexesOf('public'),
      weakDependency: indexesOf('weak'),
      optionDependency: all.filter(({ modifier }) => modifier === 'option').map(({ path }) => path),
      messageType: file.messages.map((each) => this.#message(each)),
      enumType: file.enums.map((each) => this.#enum(each)),
      extension: file.extensions.map((each) => this.#field(each)),
      service: file.services.map((each) => this.#service(each)),
    }
  }

  /**
   * Returns the imports for a descriptor: each once, none that is unknown, and all that the file
   * uses. A text need not be so exact, but a client cannot load the descriptor otherwise.
   */
  #imports(): readonly Import[] {
    const { file, symbols, options } = this.#compiled
    const unique = new Map(file.imports.map((each) => [each.path, each]))
    const imports = [...unique.values()].filter(({ path }) => symbols.file(path) !== undefined)
    const visible = new Set([file, ...imports.map(({ path }) => symbols.file(path))])
    for (const each of visible) {
      for (const { path, modifier } of each?.imports ?? []) {
        if (modifier === 'public') visible.add(symbols.file(path))
      }
    }
    const methods = file.services.flatMap((service) => service.methods)
    const used = new Set<ProtoFile | undefined>([
      ...fieldsIn(file).flatMap(({ type, extendee }) => [type?.file, extendee?.file]),
      ...methods.flatMap(({ input, output }) => [input.type?.file, output.type?.file]),
      ...[...options.extensions].map((extension) => symbols.fileOf(extension)),
    ])
    const absent = [...used].flatMap((each) => (each && !visible.has(each) ? [each.name] : []))
    return imports.concat(absent.map((path) => ({ path })))
  }

  #element<Schema extends DescMessage>(
    element: Element,
    schema: Schema,
  ): { name: string; options?: MessageShape<Schema> } {
    const { name } = element
    const bytes = this.#compiled.options.encoded(element)
    return bytes === undefined ? { name } : { name, options: fromBinary(schema, bytes) }
  }

  #message(message: Message): MessageInitShape<typeof wkt.DescriptorProtoSchema> {
    const { fields, oneofs, messages, visibility } = message
    const oneofDecl = oneofs.map((each) => this.#element(each, wkt.OneofOptionsSchema))
    const indexes = new Map(oneofs.map((each, index) => [each, index]))
    const names = new Set([...fields, ...oneofs].map(({ name }) => name))
    const field = fields.map((each) => {
      const proto = this.#field(each)
      const oneofIndex = proto.proto3Optional
        ? oneofDecl.push({ name: syntheticOneofName(each, names) }) - 1
        : each.oneof && indexes.get(each.oneof)
      return oneofIndex === undefined ? proto : { oneofIndex, ...proto }
    })
    const nested = this.#hasEntriesLast
      ? messages.toSorted((left, right) => Number(!!left.isImplicit) - Number(!!right.isImplicit))
      : messages
    return {
      field,
      oneofDecl,
      nestedType: nested.map((each) => this.#message(each)),
      enumType: message.enums.map((each) => this.#enum(each)),
      extension: message.extensions.map((each) => this.#field(each)),
      extensionRange: message.extensionRanges.map((range) => {
        const { options } = this.#element(range, wkt.ExtensionRangeOptionsSchema)
        return { start: range.from, end: endOf(range.to), ...(options && { options }) }
      }),
      reservedRange: message.reservedRanges.map(({ from, to }) => ({
        start: from,
        end: endOf(to),
      })),
      reservedName: message.reservedNames,
      ...(visibility && { visibility: VISIBILITIES[visibility] }),
      ...this.#element(message, wkt.MessageOptionsSchema),
    }
  }

  #field(field: Field): MessageInitShape<typeof wkt.FieldDescriptorProtoSchema> {
    const { number, label, jsonName, extendee, extendeeName } = field
    const isProto3 = this.#compiled.file.syntax === 'proto3'
    const defaultValue = isProto3 ? undefined : defaultText(field)
    return {
      number,
      label: LABELS[label ?? 'optional'],
      ...typeOf(field),
      ...(isProto3 && label === 'optional' && { proto3Optional: true }),
      ...(jsonName !== undefined && { jsonName }),
      ...(defaultValue !== undefined && { defaultValue }),
      ...(extendeeName && { extendee: nameOf({ type: extendee, typeName: extendeeName }) }),
      ...this.#element(field, wkt.FieldOptionsSchema),
    }
  }

  #enum(type: Enum): MessageInitShape<typeof wkt.EnumDescriptorProtoSchema> {
    return {
      value: type.values.map((each) => ({
        number: each.number,
        ...this.#element(each, wkt.EnumValueOptionsSchema),
      })),
      reservedRange: type.reservedRanges.map(({ from, to }) => ({ start: from, end: to })),
      reservedName: type.reservedNames,
      ...(type.visibility && { visibility: VISIBILITIES[type.visibility] }),
      ...this.#element(type, wkt.EnumOptionsSchema),
    }
  }

  #service(service: Service): MessageInitShape<typeof wkt.ServiceDescriptorProtoSchema> {
    const method = service.methods.map((each) => ({
      inputType: nameOf(each.input),
      outputType: nameOf(each.output),
      ...(each.input.isStream && { clientStreaming: true }),
      ...(each.output.isStream && { serverStreaming: true }),
      ...this.#element(each, wkt.MethodOptionsSchema),
    }))
    return { method, ...this.#element(service, wkt.ServiceOptionsSchema) }
  }
}

/** Converts an inclusive end of a range of fields to a descriptor's exclusive one, an int32. */
function endOf(to: number): number {
  return Math.min(to + 1, 2 ** 31 - 1)
}

function nameOf({ type, typeName }: Omit<MethodType, 'isStream'>): string {
  return type === undefined ? typeName : `.${type.fullName}`
}

function typeOf(field: Field): { type?: wkt.FieldDescriptorProto_Type; typeName?: string } {
  const { GROUP, MESSAGE, ENUM } = wkt.FieldDescriptorProto_Type
  if (field.type === undefined) {
    const type = SCALARS.get(field.typeName)
    return type === undefined ? { typeName: field.typeName } : { type }
  }
  const type = field.isGroup ? GROUP : field.type.kind === 'message' ? MESSAGE : ENUM
  return { type, typeName: nameOf(field) }
}

function defaultText(field: Field): string | undefined {
  const constant = defaultOf(field)
  if (constant?.kind !== 'string') return constant?.text
  return field.typeName === 'bytes' ? escapedBytes(constant.bytes) : textOf(constant.bytes)
}

/** The name that protoc gives the oneof around an optional field of proto3. Adds it to `taken`. */
function syntheticOneofName(field: Field, taken: Set<string>): string {
  let name = field.name.startsWith('_') ? field.name : `_${field.name}`
  while (taken.has(name)) name = `X${name}`
  taken.add(name)
  return name
}

import {
  type DescMessage,
  fromBinary,
  isFieldSet,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'
import { errorText } from '../../../base/error-text.ts'
import { InvalidSchema } from './format.ts'
import {
  type Constant,
  type Container,
  EDITIONS,
  type Element,
  type Enum,
  type Field,
  type Import,
  type Label,
  type Message,
  type ProtoFile,
  quoteForError,
  SCALARS,
  type Service,
} from './proto-file.ts'
import { unescapeLiteral } from './proto-literals.ts'

const SCALAR_NAMES = new Map([...SCALARS].map(([name, number]) => [number, name]))
const VISIBILITIES = [undefined, 'local', 'export'] as const

/** Whether this is a `FileDescriptorProto` in base64, not the text of a .proto file. */
export function isDescriptor(schema: string): boolean {
  return /^\s*[A-Za-z0-9][A-Za-z0-9+/=\s]*$/.test(schema)
}

/** Reads a `FileDescriptorProto` in base64. Throws `InvalidSchema`. */
export function parseDescriptor(name: string, base64: string): ProtoFile {
  let proto: wkt.FileDescriptorProto
  try {
    proto = fromBinary(wkt.FileDescriptorProtoSchema, Buffer.from(base64, 'base64'))
  } catch (error) {
    const cause = errorText(error)
    throw new InvalidSchema(`neither a .proto file nor a FileDescriptorProto in base64: ${cause}`)
  }
  return fileOfDescriptor(name, proto)
}

/** Converts a descriptor to a file. Options stay encoded, since other files may declare them. */
export function fileOfDescriptor(name: string, proto: wkt.FileDescriptorProto): ProtoFile {
  const syntax = syntaxOf(proto)
  const file: ProtoFile = {
    ...element({ name, options: proto.options }, wkt.FileOptionsSchema),
    text: undefined,
    syntax,
    packageName: proto.package,
    imports: importsOf(proto),
    messages: proto.messageType.map((each) => messageOf(each, syntax)),
    enums: proto.enumType.map(enumOf),
    extensions: proto.extension.map((each) => fieldOf(each, syntax, [])),
    services: proto.service.map(serviceOf),
  }
  markGroups(file, file.extensions)
  return file
}

function syntaxOf({ syntax, edition }: wkt.FileDescriptorProto): string {
  if (syntax === '') return 'proto2'
  if (syntax === 'proto2' || syntax === 'proto3') return syntax
  const [year] = [...EDITIONS].find(([, number]) => number === edition) ?? []
  if (syntax === 'editions' && year !== undefined) return year
  const what =
    syntax === 'editions' ? `edition number ${edition}` : `syntax ${quoteForError(syntax)}`
  throw new InvalidSchema(`the descriptor has the unknown ${what}`)
}

function importsOf(proto: wkt.FileDescriptorProto): Import[] {
  const [publics, weaks] = [new Set(proto.publicDependency), new Set(proto.weakDependency)]
  const imports = proto.dependency.map((path, index): Import => {
    if (publics.has(index)) return { path, modifier: 'public' }
    return { path, modifier: weaks.has(index) ? 'weak' : undefined }
  })
  return imports.concat(proto.optionDependency.map((path) => ({ path, modifier: 'option' })))
}

function element<Schema extends DescMessage>(
  { name, options }: { name: string; options?: MessageShape<Schema> | undefined },
  schema: Schema,
): Element {
  return { name, options: [], encodedOptions: options && toBinary(schema, options) }
}

function messageOf(proto: wkt.DescriptorProto, syntax: string): Message {
  const oneofs = proto.oneofDecl.map((each) => element(each, wkt.OneofOptionsSchema))
  const fields = proto.field.map((each) => fieldOf(each, syntax, oneofs))
  const used = new Set(fields.map(({ oneof }) => oneof))
  const message: Message = {
    kind: 'message',
    fullName: '',
    visibility: VISIBILITIES[proto.visibility],
    isMapEntry: proto.options?.mapEntry === true,
    fields,
    oneofs: oneofs.filter((each) => used.has(each)),
    messages: proto.nestedType.map((each) => messageOf(each, syntax)),
    enums: proto.enumType.map(enumOf),
    extensions: proto.extension.map((each) => fieldOf(each, syntax, [])),
    extensionRanges: proto.extensionRange.map(({ start, end, options }) => ({
      from: start,
      to: end - 1,
      ...element({ name: '', options }, wkt.ExtensionRangeOptionsSchema),
    })),
    reservedRanges: proto.reservedRange.map(({ start, end }) => ({ from: start, to: end - 1 })),
    reservedNames: proto.reservedName,
    ...element(proto, wkt.MessageOptionsSchema),
  }
  markGroups(message, fields.concat(message.extensions))
  return message
}

/** Links each group field to its message, which a descriptor has beside it. */
function markGroups({ messages }: Container, fields: readonly Field[]): void {
  const groups = fields.filter(({ isGroup }) => isGroup)
  if (groups.length === 0) return
  const unused = new Map(messages.map((each) => [each.name, each]))
  for (const field of groups) {
    const name = field.typeName.slice(field.typeName.lastIndexOf('.') + 1)
    const type = unused.get(name)
    if (type === undefined || name.toLowerCase() !== field.name) {
      throw new InvalidSchema(
        `the group ${quoteForError(field.name)} has no message of its name beside it`,
      )
    }
    unused.delete(name)
    type.isImplicit = true
    field.type = type
  }
}

function fieldOf(
  proto: wkt.FieldDescriptorProto,
  syntax: string,
  oneofs: readonly Element[],
): Field {
  const has = (name: 'oneofIndex' | 'jsonName' | 'defaultValue' | 'type') =>
    isFieldSet(proto, wkt.FieldDescriptorProtoSchema.field[name])
  // The oneof around an optional field of proto3 is not part of the text.
  const isInOneof = has('oneofIndex') && !proto.proto3Optional
  const oneof = isInOneof ? oneofs[proto.oneofIndex] : undefined
  if (isInOneof && oneof === undefined) {
    throw new InvalidSchema(
      `the field ${quoteForError(proto.name)} is in a oneof that does not exist`,
    )
  }
  const typeName = (has('type') ? SCALAR_NAMES.get(proto.type) : undefined) ?? proto.typeName
  return {
    number: proto.number,
    label: isInOneof ? undefined : labelOf(proto, syntax),
    typeName,
    isGroup: proto.type === wkt.FieldDescriptorProto_Type.GROUP,
    oneof,
    jsonName: has('jsonName') ? proto.jsonName : undefined,
    defaultValue: has('defaultValue') ? defaultOf(proto, typeName) : undefined,
    extendeeName: proto.extendee === '' ? undefined : proto.extendee,
    ...element(proto, wkt.FieldOptionsSchema),
  }
}

function labelOf(proto: wkt.FieldDescriptorProto, syntax: string): Label | undefined {
  if (proto.label === wkt.FieldDescriptorProto_Label.REPEATED) return 'repeated'
  if (syntax !== 'proto2') return proto.proto3Optional ? 'optional' : undefined
  return proto.label === wkt.FieldDescriptorProto_Label.REQUIRED ? 'required' : 'optional'
}

function defaultOf({ name, defaultValue }: wkt.FieldDescriptorProto, typeName: string): Constant {
  if (typeName === 'string') return { kind: 'string', bytes: Buffer.from(defaultValue) }
  if (typeName === 'bytes') return { kind: 'string', bytes: unescapeLiteral(defaultValue) }
  if (/^-?[\w.][\w.+-]*$/.test(defaultValue)) return { kind: 'word', text: defaultValue }
  throw new InvalidSchema(
    `the field ${quoteForError(name)} has the invalid default ${quoteForError(defaultValue)}`,
  )
}

function enumOf(proto: wkt.EnumDescriptorProto): Enum {
  return {
    kind: 'enum',
    fullName: '',
    visibility: VISIBILITIES[proto.visibility],
    values: proto.value.map((each) => ({
      number: each.number,
      ...element(each, wkt.EnumValueOptionsSchema),
    })),
    reservedRanges: proto.reservedRange.map(({ start, end }) => ({ from: start, to: end })),
    reservedNames: proto.reservedName,
    ...element(proto, wkt.EnumOptionsSchema),
  }
}

function serviceOf(proto: wkt.ServiceDescriptorProto): Service {
  const methods = proto.method.map((each) => ({
    input: { typeName: each.inputType, isStream: each.clientStreaming },
    output: { typeName: each.outputType, isStream: each.serverStreaming },
    ...element(each, wkt.MethodOptionsSchema),
  }))
  return { methods, ...element(proto, wkt.ServiceOptionsSchema) }
}

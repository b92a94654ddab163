import protobufjs from 'protobufjs'
import 'protobufjs/ext/descriptor.js'
import { InvalidSchema, type ParsedSchema, type SchemaFormat } from './format.ts'
import { isDescriptor, type ProtoFile, protoText } from './proto-text.ts'
import { problemsReading } from './protobuf-compatibility.ts'
import { addWellKnown } from './well-known-types.ts'

/** Of all messages together. */
const MAX_FIELDS = 20_000
/** The parser takes time for the square of the number of fields in a message. */
const MAX_SQUARES = 2_000 ** 2

/**
 * Protocol Buffers: the text of a .proto file, or a FileDescriptorProto in base64, as the Python
 * client registers it.
 */
export const protobuf: SchemaFormat = {
  parse(schema, references) {
    const root = new protobufjs.Root()
    const known = new Set(references.map(({ name }) => name))
    for (const { schema: imported } of references) addFile(root, imported, known)
    const file = addFile(root, schema, known)
    try {
      root.resolveAll()
    } catch (error) {
      throw invalid(error)
    }
    return new ProtobufSchema(schema, root, file)
  },
}

class ProtobufSchema implements ParsedSchema {
  readonly text: string
  readonly #root: protobufjs.Root
  readonly #file: ProtoFile

  constructor(text: string, root: protobufjs.Root, file: ProtoFile) {
    this.text = text
    this.#root = root
    this.#file = file
  }

  get readable(): string {
    return isDescriptor(this.text) ? protoText(this.#types, this.#file) : this.text
  }

  /** A `FileDescriptorProto` in base64. */
  get serialized(): string {
    if (isDescriptor(this.text)) return this.text
    const { packageName, imports, syntax } = this.#file
    const set = this.#root.toDescriptor(syntax)
    const own = set.file?.find((file) => (file.package ?? '') === packageName) ?? {}
    const bytes = set.$type.encode({ file: [{ ...own, dependency: imports }] }).finish()
    const reader = protobufjs.Reader.create(bytes)
    reader.uint32()
    return Buffer.from(reader.bytes()).toString('base64')
  }

  problemsReading(writer: ParsedSchema): readonly string[] {
    if (!(writer instanceof ProtobufSchema)) {
      return ['TYPE_CHANGED: the earlier schema is not a Protobuf schema']
    }
    const { packageName } = this.#file
    const { packageName: before } = writer.#file
    if (packageName !== before) return [`PACKAGE_CHANGED: ${packageName} instead of ${before}`]
    return problemsReading(this.#types, writer.#types)
  }

  /**
   * The data begins with the path to its type: the number of the message in the file, of one inside
   * it, and so on.
   */
  toJson(data: Buffer): string {
    const reader = protobufjs.Reader.create(data)
    // An empty path is short for the first message.
    const path = Array.from({ length: reader.sint32() }, () => reader.sint32())
    const names = this.#namesAt(path.length === 0 ? [0] : path)
    const type = this.#types.lookupType(names)
    const options = { longs: String, enums: String, bytes: String }
    return JSON.stringify(type.toObject(type.decode(reader), options))
  }

  /** Other files may add messages to the same package, so the numbers refer to this file alone. */
  #namesAt(path: readonly number[]): string[] {
    const alone = new protobufjs.Root()
    addFile(alone, this.text, new Set())
    const { packageName } = this.#file
    let place: protobufjs.ReflectionObject | null =
      packageName === '' ? alone : alone.lookup(packageName)
    return path.map((number) => {
      const inside = place instanceof protobufjs.Namespace ? place.nestedArray : []
      const message = inside.filter((each) => each instanceof protobufjs.Type)[number]
      if (message === undefined) throw new RangeError(`the file has no message ${path}`)
      place = message
      return message.name
    })
  }

  get #types(): protobufjs.NamespaceBase {
    const { packageName } = this.#file
    const found = packageName === '' ? this.#root : this.#root.lookup(packageName)
    return found instanceof protobufjs.Namespace ? found : this.#root
  }
}

/**
 * Adds a file and the well-known types that it imports. `known` are the files that are there
 * already.
 */
function addFile(root: protobufjs.Root, schema: string, known: Set<string>): ProtoFile {
  try {
    const file = isDescriptor(schema)
      ? addDescriptor(root, Buffer.from(schema, 'base64'))
      : addText(root, schema)
    addWellKnown(root, file.imports, known)
    return file
  } catch (error) {
    throw invalid(error)
  }
}

function addText(root: protobufjs.Root, text: string): ProtoFile {
  requireFewFields(fieldsInText(text))
  const { package: packageName = '', imports = [] } = protobufjs.parse(text, root, {
    keepCase: true,
  })
  const syntax = /^\s*syntax\s*=\s*["'](\w+)/m.exec(text)?.[1] ?? 'proto2'
  return { packageName, imports, syntax }
}

/** Numbers of fields in `FileDescriptorProto` (google/protobuf/descriptor.proto). */
const PACKAGE = 2
const DEPENDENCY = 3
const MESSAGE_TYPE = 4
const ENUM_TYPE = 5
const SYNTAX = 12

function addDescriptor(root: protobufjs.Root, file: Buffer): ProtoFile {
  const reader = protobufjs.Reader.create(file)
  const messages: Uint8Array[] = []
  const enums: Uint8Array[] = []
  const imports: string[] = []
  let packageName = ''
  let syntax = 'proto2'
  while (reader.pos < reader.len) {
    const tag = reader.uint32()
    const field = tag >>> 3
    if (field === PACKAGE) packageName = reader.string()
    else if (field === DEPENDENCY) imports.push(reader.string())
    else if (field === MESSAGE_TYPE) messages.push(reader.bytes())
    else if (field === ENUM_TYPE) enums.push(reader.bytes())
    else if (field === SYNTAX) syntax = reader.string()
    else reader.skipType(tag & 7)
  }
  requireFewFields(messages.flatMap(fieldsIn))
  const place = packageName === '' ? root : root.define(packageName)
  const context = { edition: syntax, keepCase: true }
  for (const each of messages) place.add(protobufjs.Type.fromDescriptor(each, context))
  for (const each of enums) place.add(protobufjs.Enum.fromDescriptor(each, context))
  return { packageName, imports, syntax }
}

/** Numbers of fields in `DescriptorProto`. */
const FIELD = 2
const NESTED_TYPE = 3

/** The number of fields of the message, and of each one inside it. */
function fieldsIn(message: Uint8Array): readonly number[] {
  const reader = protobufjs.Reader.create(message)
  const inside: number[] = []
  let count = 0
  while (reader.pos < reader.len) {
    const tag = reader.uint32()
    if (tag >>> 3 === NESTED_TYPE) inside.push(...fieldsIn(reader.bytes()))
    else reader.skipType(tag & 7)
    if (tag >>> 3 === FIELD) count++
  }
  return [count, ...inside]
}

/** The same for a text, where all that has a number or a value counts as a field. */
function fieldsInText(text: string): readonly number[] {
  const tokens = protobufjs.tokenize(text, false)
  const counts: number[] = []
  const open = [0]
  for (let token = tokens.next(); token !== null; token = tokens.next()) {
    if (token === '"' || token === "'") {
      tokens.next()
      tokens.next()
    } else if (token === '{') open.push(0)
    else if (token === '}') counts.push(open.pop() ?? 0)
    else if (token === '=') open.push((open.pop() ?? 0) + 1)
  }
  return [...counts, ...open]
}

function requireFewFields(counts: readonly number[]): void {
  const total = counts.reduce((sum, count) => sum + count, 0)
  const squares = counts.reduce((sum, count) => sum + count ** 2, 0)
  if (total > MAX_FIELDS) throw new InvalidSchema(`more than ${MAX_FIELDS} fields`)
  if (squares > MAX_SQUARES) throw new InvalidSchema('too many fields in one message')
}

function invalid(error: unknown): InvalidSchema {
  return new InvalidSchema(error instanceof Error ? error.message : String(error))
}

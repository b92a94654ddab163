import type { DecodedForm, ParsedSchema, RecordType, SchemaFormat } from './format.ts'
import { MismatchError, mismatchAt, type SchemaMismatch, type StepCounter } from './mismatch.ts'
import { type CompiledFile, compile, withoutByteOrderMark } from './proto-compiler.ts'
import { descriptorOf } from './proto-descriptor-writer.ts'
import type { Message } from './proto-file.ts'
import { printProto } from './proto-printer.ts'
import { decodeMessage, encodeMessage } from './proto-wire.ts'
import { problemsReading } from './protobuf-compatibility.ts'
import { valuesOfJson } from './protobuf-from-json.ts'
import { indexedMessages, indexesOf, readIndexes } from './protobuf-indexes.ts'
import { protobufSample } from './protobuf-sample.ts'
import { jsonOf } from './protobuf-to-json.ts'
import { protobufMismatch } from './protobuf-validation.ts'

/**
 * Protocol Buffers: the text of a .proto file, or a FileDescriptorProto in base64, as the clients
 * for Python and JavaScript register it.
 */
export const protobuf: SchemaFormat = {
  parse(schema, references, options) {
    const compiled = compile(schema, references, options?.isLenient === true)
    // Confluent's parser for Java stops at a byte order mark.
    return new ProtobufSchema(withoutByteOrderMark(schema), compiled)
  },
}

class ProtobufSchema implements ParsedSchema {
  readonly text: string
  /** The normalized text is built eagerly, so that a schema is refused if that is too long. */
  readonly normalized: string
  readonly #compiled: CompiledFile
  /** The message that was encoded last, with its indexes. */
  #chosen: { name: string | undefined; type: Message; indexes: Uint8Array } | undefined

  constructor(text: string, compiled: CompiledFile) {
    this.text = text
    this.normalized = printProto(compiled.file, 'normalized')
    this.#compiled = compiled
  }

  get readable(): string {
    const { file } = this.#compiled
    return file.text ?? printProto(file, 'readable')
  }

  /** A `FileDescriptorProto` in base64. */
  get serialized(): string {
    if (this.#compiled.file.text === undefined) return this.text
    // Map entries go last in a normalized schema, as Java's normalizing clients do not index them.
    return descriptorOf(this.#compiled, this.text === this.normalized)
  }

  problemsReading(writer: ParsedSchema): readonly string[] {
    if (!(writer instanceof ProtobufSchema)) {
      return ['TYPE_CHANGED: the earlier schema is not a Protobuf schema']
    }
    return problemsReading(this.#compiled.file, writer.#compiled.file)
  }

  toJson(data: Buffer, form?: DecodedForm): string {
    const [type, bytes] = readIndexes(this.#compiled, data)
    return jsonOf(type, decodeMessage(type, bytes, this.#compiled.symbols), form)
  }

  fromJson(json: string, messageName?: string): Buffer {
    if (this.#chosen === undefined || this.#chosen.name !== messageName) {
      const [type, indexes] = indexesOf(this.#compiled, messageName)
      this.#chosen = { name: messageName, type, indexes }
    }
    const { type, indexes } = this.#chosen
    return Buffer.concat([indexes, encodeMessage(valuesOfJson(type, json, this.#compiled.symbols))])
  }

  sample(messageName?: string): string {
    return protobufSample(indexesOf(this.#compiled, messageName)[0])
  }

  mismatchOf(data: Buffer, counter: StepCounter): SchemaMismatch | undefined {
    const found = this.#messageOf(data)
    if (found instanceof MismatchError) return mismatchAt([], found.message)
    return protobufMismatch(...found, this.#compiled.symbols, counter)
  }

  recordTypes(): readonly RecordType[] {
    return indexedMessages(this.#compiled)
  }

  recordNameOf(data: Buffer): string | undefined {
    const found = this.#messageOf(data)
    return found instanceof MismatchError ? undefined : found[0].fullName
  }

  #messageOf(data: Buffer): [Message, Uint8Array] | MismatchError {
    try {
      return readIndexes(this.#compiled, data)
    } catch (error) {
      if (error instanceof MismatchError) return error
      throw error
    }
  }
}

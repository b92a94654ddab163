import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire'
import { packedIndexes } from '../../../records/schema-ids.ts'
import type { RecordType } from './format.ts'
import { MismatchError } from './mismatch.ts'
import type { CompiledFile } from './proto-compiler.ts'
import {
  type Container,
  type Message,
  messagesIn,
  type ProtoFile,
  quoteForError,
} from './proto-file.ts'
import { protobufMismatch } from './protobuf-validation.ts'

// In Confluent's wire format, a record begins with its message indexes: the number of its message
// in the file, of the one inside that, and so on. An empty list is short for the first message.
// @kafkajs/confluent-schema-registry writes no indexes, and by default the first message.

/** The lowest first byte of a message. Data that begins with a lower one has message indexes. */
const LOWEST_TAG = 8
const NO_MESSAGE = 'its message indexes name no message of the schema'

/**
 * Returns the message of a record, and its bytes. A record without indexes counts as the first
 * message only if that has all of its fields, since it may be another one. Throws `MismatchError`.
 */
export function readIndexes(compiled: CompiledFile, data: Uint8Array): [Message, Uint8Array] {
  const file = indexedFile(compiled)
  const indexed = behindIndexes(file, data)
  const [first] = referableMessages(file, file)
  if (first === undefined || (data[0] ?? LOWEST_TAG) < LOWEST_TAG) {
    if (indexed === undefined) throw new MismatchError(NO_MESSAGE)
    return indexed
  }
  // The first byte is a field's tag, or a count of four indexes or more. Try it as a tag.
  const { symbols } = compiled
  const mismatch = protobufMismatch(first, data, symbols, { steps: 0 }, 'refuse')
  if (mismatch !== undefined) {
    if (indexed !== undefined) return indexed
    throw new MismatchError(
      `${NO_MESSAGE}, and without them it is no ${first.fullName}: ${mismatch.withoutData}`,
    )
  }
  if (indexed === undefined || protobufMismatch(...indexed, symbols, { steps: 0 }))
    return [first, data]
  throw new MismatchError(
    `it may be ${indexed[0].fullName} with message indexes, or ${first.fullName} without them`,
  )
}

/** Returns undefined unless the data begins with the indexes of a message of the file. */
function behindIndexes(file: ProtoFile, data: Uint8Array): [Message, Uint8Array] | undefined {
  // The usual single zero needs no reader, which is costly to make.
  const first = data[0] === 0 ? referableMessages(file, file)[0] : undefined
  if (first !== undefined) return [first, data.subarray(1)]
  const reader = new BinaryReader(data)
  try {
    const length = reader.sint32()
    let message = length === 0 ? referableMessages(file, file)[0] : undefined
    for (let depth = 0; depth < length; depth++) {
      message = referableMessages(message ?? file, file)[reader.sint32()]
      if (message === undefined) break
    }
    return message && [message, data.subarray(reader.pos)]
  } catch {
    // The reader throws several kinds of errors for bytes that are no varints.
    return undefined
  }
}

/**
 * Returns the message with this name, with or without its package, and its indexes. Without a name,
 * it is the first. Throws an `Error`.
 */
export function indexesOf(compiled: CompiledFile, name?: string): [Message, Uint8Array] {
  const file = indexedFile(compiled)
  const own = `${file.packageName}.`
  const bare = name?.replace(/^\./, '')
  const local = bare?.startsWith(own) ? bare.slice(own.length) : bare
  const indexes: number[] = []
  let message: Message | undefined
  for (const part of local?.split('.') ?? [undefined]) {
    const messages = referableMessages(message ?? file, file)
    const index = messages.findIndex((each) => each.name === (part ?? each.name))
    indexes.push(index)
    message = messages[index]
    if (message === undefined) break
  }
  if (message === undefined) throw new Error(noMessage(file, name))
  const writer = new BinaryWriter()
  const written = indexes.join() === '0' ? [] : indexes
  for (const number of [written.length, ...written]) writer.sint32(number)
  return [message, writer.finish()]
}

/** Returns every message that a record can have. */
export function indexedMessages(compiled: CompiledFile): RecordType[] {
  const file = indexedFile(compiled)
  const found: RecordType[] = []
  const visit = (container: Container, outer: readonly number[]) => {
    for (const [index, message] of referableMessages(container, file).entries()) {
      const indexes = [...outer, index]
      const isSmall = indexes.every((each) => each < 64)
      const bytes = Uint8Array.from([indexes.length, ...indexes], (each) => 2 * each)
      const packed = isSmall ? packedIndexes(bytes, 0, bytes.length) : -1
      const messageIndexes = [...(packed < 0 ? [] : [packed]), ...(found.length === 0 ? [0] : [])]
      found.push({ name: message.fullName, messageIndexes })
      visit(message, indexes)
    }
  }
  visit(file, [])
  return found
}

function noMessage(file: ProtoFile, name: string | undefined): string {
  const all = messagesIn(file).filter(({ isImplicit, isMapEntry }) => !isImplicit && !isMapEntry)
  if (name === undefined || all.length === 0) return 'the schema has no message'
  const names = all.slice(0, 10).map(({ fullName }) => fullName)
  const more = all.length > names.length ? ', …' : ''
  return `the schema has no message ${quoteForError(name)}, only ${names.join(', ')}${more}`
}

const countedMessages = new WeakMap<Container, readonly Message[]>()

/**
 * Returns the messages that a record's message indexes refer to. The implicit messages of maps and
 * groups have an index only if the schema was given as a descriptor, not as text.
 */
function referableMessages(container: Container, { text }: ProtoFile): readonly Message[] {
  return countedMessages.getOrInsertComputed(container, () =>
    container.messages.filter(({ isImplicit }) => text === undefined || !isImplicit),
  )
}

/** A file that is nothing but one public import stands for the file that it imports. */
function indexedFile({ file, symbols }: CompiledFile): ProtoFile {
  const { imports, messages, enums, services, extensions } = file
  const [only] = imports
  const isEmpty = [messages, enums, services, extensions].every(({ length }) => length === 0)
  const isWrapper = isEmpty && imports.length === 1 && only?.modifier === 'public'
  return (isWrapper ? symbols.file(only.path) : undefined) ?? file
}

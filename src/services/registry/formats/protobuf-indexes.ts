import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire'
import { packedIndexes } from '../../../records/schema-ids.ts'
import type { RecordType } from './format.ts'
import type { CompiledFile } from './proto-compiler.ts'
import {
  type Container,
  MAX_DEPTH,
  type Message,
  messagesIn,
  type ProtoFile,
  quoted,
} from './proto-file.ts'

// In Confluent's wire format, a record begins with its message indexes: the number of its message
// in the file, of the one inside that, and so on. An empty list is short for the first message.

/** Returns the message of a record, and the bytes behind its indexes. Throws an `Error`. */
export function readIndexes(compiled: CompiledFile, data: Uint8Array): [Message, Uint8Array] {
  const file = indexedFile(compiled)
  const reader = new BinaryReader(data)
  const length = reader.sint32()
  if (length < 0 || length > MAX_DEPTH) throw new RangeError(`there cannot be ${length} indexes`)
  const indexes = length === 0 ? [0] : Array.from({ length }, () => reader.sint32())
  let message: Message | undefined
  for (const index of indexes) {
    message = counted(message ?? file, file)[index]
    if (message === undefined) break
  }
  if (message === undefined) throw new RangeError(`the file has no message ${indexes}`)
  return [message, data.subarray(reader.pos)]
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
    const messages = counted(message ?? file, file)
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
    for (const [index, message] of counted(container, file).entries()) {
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
  return `the schema has no message ${quoted(name)}, only ${names.join(', ')}${more}`
}

const countedMessages = new WeakMap<Container, readonly Message[]>()

/** In a text, maps and groups do not count as messages. In a descriptor they do. */
function counted(container: Container, { text }: ProtoFile): readonly Message[] {
  const messages =
    countedMessages.get(container) ??
    container.messages.filter(({ isImplicit }) => text === undefined || !isImplicit)
  countedMessages.set(container, messages)
  return messages
}

/** A file that is nothing but one public import stands for the file that it imports. */
function indexedFile({ file, symbols }: CompiledFile): ProtoFile {
  const { imports, messages, enums, services, extensions } = file
  const [only] = imports
  const isEmpty = [messages, enums, services, extensions].every(({ length }) => length === 0)
  const isWrapper = isEmpty && imports.length === 1 && only?.modifier === 'public'
  return (isWrapper ? symbols.file(only.path) : undefined) ?? file
}

export { type Chunk, FILE_PART_BYTES, type FilePart, inMemory } from './chunk.ts'
export type { ClientCodec, ClientCodecs } from './client-codec.ts'
export * from './client-metrics.ts'
export * from './control-messages.ts'
export { Phrase, phrased } from './error-phrases.ts'
export * from './generated/index.ts'
export { errorCodeOf, KafkaError } from './kafka-error.ts'
export { encodingsOf, keepEncodings } from './kept-encodings.ts'
export * from './metadata-records.ts'
export type * from './mirror-messages.ts'
export type {
  MirroredTopicRecord,
  MirrorRecord,
  MirrorState,
  RemoveMirroredTopicRecord,
  RemoveMirrorRecord,
} from './mirror-records.ts'
export { asBuffer, toNumber } from './protobuf-values.ts'
export { ProtocolError } from './protocol-error.ts'
export { randomUuid } from './random-uuid.ts'
export { ZERO_UUID } from './reading.ts'
export type { ServerCodec } from './server-codec.ts'
export { Writer } from './writer.ts'

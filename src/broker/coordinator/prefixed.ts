import { Writer } from '#protocol'

/** The schema version of the keys in internal topics. Every type of key has only this one. */
export const KEY_VERSION = 0

/**
 * Encodes a key or value with its prefix: the type of the record for keys, the version of the
 * format for values.
 */
export function withPrefix(prefix: number, write: (writer: Writer) => void): Buffer {
  const writer = new Writer()
  writer.int16(prefix)
  write(writer)
  const chunks = writer.finish()
  return chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)
}

/** Returns the prefix of a key or value; -1 if it has none. */
export function prefixOf(bytes: Buffer): number {
  return bytes.length < 2 ? -1 : bytes.readInt16BE(0)
}

import { createHash } from 'node:crypto'
import { type Contract, hashedTexts } from './contract.ts'
import type { Reference, SchemaType } from './formats/format.ts'

export interface Schema extends Contract {
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly Reference[]
}

/** One version of a subject. */
export interface StoredSchema extends Schema {
  readonly subject: string
  readonly version: number
  readonly id: number
  /**
   * A hash of the schema, the same in every registry. Clients may put it in headers, not the id.
   */
  readonly guid: string
  /** Soft-deleted: hidden, but its id can still be looked up. */
  readonly deleted: boolean
}

/** Hashes that are equal for schemas with the same canonical text, and the same normalized one. */
export interface Fingerprints {
  readonly text: string
  readonly normalized: string
}

/** A version number, or the latest that is not deleted. */
export type VersionName = number | 'latest'

/**
 * The highest id and version. The wire format and the clients keep them in a signed 32-bit number.
 */
export const MAX_NUMBER = 2 ** 31 - 1

/** A hash of the schema as a UUID, computed as Confluent's registry does. */
export function guidOf({ schema, references, ...contract }: Omit<Schema, 'schemaType'>): string {
  const hash = createHash('md5').update(schema)
  for (const { name, subject, version } of references) {
    const number = Buffer.alloc(4)
    number.writeInt32BE(version)
    hash.update(name).update(subject).update(number)
  }
  for (const text of hashedTexts(contract)) hash.update(text)
  return hash.digest('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

/** Stands for a text in an index. Unlike with MD5, nobody can make two texts with the same one. */
export function hashOf(content: string | Buffer): string {
  return createHash('sha256').update(content).digest('base64')
}

/** Whether this is a `FileDescriptorProto` in base64, not the text of a .proto file. */
export function isDescriptor({ schemaType, schema }: Schema): boolean {
  return schemaType === 'PROTOBUF' && !/[^A-Za-z0-9+/=\s]/.test(schema)
}

import { createHash } from 'node:crypto'

/** Java's `UUID.nameUUIDFromBytes`, by which Debezium makes a UUID of its placeholder. */
export function nameUuid(bytes: Buffer): string {
  const hash = createHash('md5').update(bytes).digest()
  hash.writeUInt8((hash.readUInt8(6) & 0x0f) | 0x30, 6)
  hash.writeUInt8((hash.readUInt8(8) & 0x3f) | 0x80, 8)
  return hash.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

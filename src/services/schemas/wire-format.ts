// Confluent's wire format: a zero byte, the id of the schema, the data.

const MAGIC = 0
export const DATA_START = 5

/** Undefined for bytes in another format. */
export function schemaIdOf(bytes: Buffer): number | undefined {
  return bytes.length < DATA_START || bytes[0] !== MAGIC ? undefined : bytes.readUInt32BE(1)
}

export function withSchemaId(id: number, data: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(DATA_START + data.length)
  bytes[0] = MAGIC
  bytes.writeUInt32BE(id, 1)
  bytes.set(data, DATA_START)
  return bytes
}

/** Writes Avro's object container files. */
import { createHash } from 'node:crypto'
import { crc32, deflateRawSync } from 'node:zlib'
import { errorText } from '../../../base/error-text.ts'
import { requireBundledPackage } from '../../../base/packages.ts'
import type { Clock } from '../../../env/env.ts'
import { endOfTurn } from '../../../env/pause.ts'
import { zstd } from '../../../records/codecs/zstd.ts'
import { typeOf } from '../converters/avro/avro-converter.ts'
import { Output } from '../converters/avro/binary.ts'
import { avroSchemaText, type SchemaStyle } from '../converters/avro/schema-text.ts'
import { type AvroWriter, avroWriter } from '../converters/avro/writing.ts'
import type { Schema } from '../data/schema.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Content } from './content.ts'
import { Lines } from './lines.ts'

interface Encoder {
  readonly schemaText: string
  readonly write: AvroWriter
}

interface Block {
  count: number
  sizeBytes: number
}

const MAGIC = Buffer.from('Obj\x01')
const BLOCK_BYTES = 64 * 1024
const MARKER_BYTES = 16
const ZSTD_LEVEL = 3
const COMPRESSORS: Readonly<Record<string, (bytes: Buffer) => Buffer>> = {
  deflate: deflateRawSync,
  zstandard: (bytes) => zstd.compress(bytes, ZSTD_LEVEL),
  snappy(bytes) {
    // The cast is needed because the package has no types.
    const snappy = requireBundledPackage('snappyjs') as { compress(bytes: Buffer): Buffer }
    const checksum = Buffer.alloc(4)
    checksum.writeUInt32BE(crc32(bytes))
    return Buffer.concat([snappy.compress(bytes), checksum])
  },
}

const output = new Output()

/** Returns a factory of files, each with its first record's schema. Errors name `setting`. */
export function avroContainer(config: Config, clock: Clock, setting: string): () => Content {
  const style = {
    hasMetaData: config['connect.meta.data']?.toLowerCase() !== 'false',
    scrubsNames: config['ottla.avro.scrub.invalid.names'] === 'true',
    setting: 'ottla.avro',
  }
  const encoders = new WeakMap<Schema, Encoder>()
  return () => {
    const records = new Lines()
    const blocks: Block[] = []
    let schemaText = ''
    return {
      get sizeBytes() {
        return records.sizeBytes + schemaText.length
      },
      isFull: false,
      prepare({ value: { schema, value } }) {
        if (schema === null) {
          throw new DataError(`Avro needs a schema: set ${setting} to JsonFormat or ParquetFormat`)
        }
        const encoder = encoders.getOrInsertComputed(schema, () => encoderOf(schema, style))
        if (blocks.length > 0 && encoder.schemaText !== schemaText) return undefined
        output.clear()
        encoder.write(output, value)
        const bytes = output.end()
        return () => {
          schemaText = encoder.schemaText
          records.addBytes(bytes)
          const block = blocks.at(-1)
          if (block !== undefined && block.sizeBytes < BLOCK_BYTES) {
            block.count++
            block.sizeBytes += bytes.length
          } else blocks.push({ count: 1, sizeBytes: bytes.length })
        }
      },
      encode() {
        const metadata = { 'avro.schema': schemaText, 'avro.codec': config['avro.codec'] ?? 'null' }
        return containerOf(metadata, Buffer.concat(records.take()), blocks, clock)
      },
    }
  }
}

function encoderOf(schema: Schema, style: SchemaStyle): Encoder {
  try {
    const schemaText = avroSchemaText(schema, style)
    const type = typeOf({ schema: schemaText, references: [] })
    return { schemaText, write: avroWriter(schema, type, true) }
  } catch (error) {
    // A schema that Avro cannot express makes a bad record, since any producer may send one.
    throw new DataError(errorText(error))
  }
}

async function containerOf(
  metadata: Readonly<Record<'avro.schema' | 'avro.codec', string>>,
  records: Buffer,
  blocks: readonly Block[],
  clock: Clock,
): Promise<Buffer> {
  // The sync marker is a hash, so that two files of the same records are identical.
  const marker = createHash('sha256').update(records).digest().subarray(0, MARKER_BYTES)
  const entries = Object.entries(metadata)
  output.clear()
  output.long(entries.length)
  for (const text of entries.flat()) output.string(text)
  output.long(0)
  const parts = [MAGIC, output.end(), marker]
  let at = 0
  for (const { count, sizeBytes } of blocks) {
    const plain = records.subarray(at, at + sizeBytes)
    at += sizeBytes
    const stored = COMPRESSORS[metadata['avro.codec']]?.(plain) ?? plain
    output.clear()
    output.long(count)
    output.long(stored.length)
    parts.push(output.end(), stored, marker)
    await endOfTurn(clock)
  }
  return Buffer.concat(parts)
}

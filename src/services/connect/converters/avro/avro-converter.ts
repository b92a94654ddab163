import { errorText } from '../../../../base/error-text.ts'
import { AvroSchema, avro } from '../../../schemas/formats/avro.ts'
import type { AvroType } from '../../../schemas/formats/avro-types.ts'
import { withSchemaId } from '../../../schemas/wire-format.ts'
import type { Schema } from '../../data/schema.ts'
import { bytesOf } from '../../data/values.ts'
import { ConnectError, DataError } from '../../errors.ts'
import type { Config } from '../../plugins/definition.ts'
import type { Converter } from '../../plugins/task.ts'
import { type Decode, framedReader } from '../registry/framed-reader.ts'
import { type Encode, framedWriter, registeredId } from '../registry/framed-writer.ts'
import type { RegisteredSchema, RegistryClient } from '../registry/registry-client.ts'
import { Input, Output } from './binary.ts'
import { readerOf } from './reading.ts'
import { avroSchemaText, recordName } from './schema-text.ts'
import { avroWriter } from './writing.ts'

type Source = Pick<RegisteredSchema, 'schema' | 'references'>

export function avroConverter(registry: RegistryClient, config: Config, isKey: boolean): Converter {
  const output = new Output()
  const encoderOf = async (subject: string, schema: Schema): Promise<Encode> => {
    const target = await targetOf(registry, config, subject, schema)
    try {
      const type = typeOf(target)
      // Confluent's serializers write a top-level `bytes` value without its length.
      if (type.kind === 'bytes') return (value) => withSchemaId(target.id, bytesOf(value))
      const write = avroWriter(schema, type, config['ignore.default.for.nullables'] !== 'false')
      return (value) => {
        output.begin(target.id)
        write(output, value)
        return output.end()
      }
    } catch (error) {
      // Every record would fail in the same way, so the task fails instead of one record.
      throw new ConnectError(
        `the records do not fit the schema ${target.id} of ${subject}: ${errorText(error)}`,
      )
    }
  }
  return {
    fromBytes: framedReader(registry, 'AVRO', decoderOf),
    toBytes: framedWriter(registry, config, isKey, { name: 'Avro', recordName, encoderOf }),
  }
}

export function typeOf({ schema, references }: Source): AvroType {
  const parsed = avro.parse(schema, references, { isLenient: true })
  if (parsed instanceof AvroSchema) return parsed.type
  throw new DataError('it is no schema of Avro')
}

function decoderOf(source: Source): Decode {
  const type = typeOf(source)
  const { schema, read } = readerOf(type)
  if (type.kind === 'bytes') return (value) => ({ schema, value })
  return (bytes) => {
    const input = new Input(bytes)
    const value = read(input)
    if (input.at < bytes.length) throw new DataError(`${bytes.length - input.at} are left over`)
    return { schema, value }
  }
}

async function targetOf(
  registry: RegistryClient,
  config: Config,
  subject: string,
  schema: Schema,
): Promise<Source & { readonly id: number }> {
  const { setting } = registry
  const registers = config['auto.register.schemas'] !== 'false'
  const advice = `Register it, or set ${setting}.auto.register.schemas=true.`
  if (!registers && config['use.latest.version'] === 'true') {
    const latest = await registry.latest(subject)
    if (latest !== undefined) return latest
    throw new ConnectError(`the registry has no subject ${subject}. ${advice}`)
  }
  const text = avroSchemaText(schema, {
    hasMetaData: config['connect.meta.data'] !== 'false',
    scrubsNames: config['scrub.invalid.names'] === 'true',
    setting,
  })
  return { id: await registeredId(registry, config, subject, text), schema: text, references: [] }
}

import { errorText } from '../../../../base/error-text.ts'
import { keepNewest } from '../../../../base/keep-newest.ts'
import { InvalidSchema, type SchemaType } from '../../../schemas/formats/format.ts'
import { DATA_START, schemaIdOf } from '../../../schemas/wire-format.ts'
import { type Data, NO_DATA } from '../../data/schema.ts'
import { ConnectError, DataError } from '../../errors.ts'
import type { Converter } from '../../plugins/task.ts'
import {
  AVRO_CONVERTER,
  JSON_CONVERTER,
  JSON_SCHEMA_CONVERTER,
  PROTOBUF_CONVERTER,
} from '../definitions.ts'
import type { RegisteredSchema, RegistryClient } from './registry-client.ts'

/** Decodes the bytes that follow the id of the schema. */
export type Decode = (data: Buffer) => Data

const MAX_SCHEMAS = 1_000
/** Limits a schema's types. A named type counts at each use, so a short text can have many. */
const MAX_TYPES = 50_000
const CLASSES = new Map([
  ['AVRO', AVRO_CONVERTER],
  ['PROTOBUF', PROTOBUF_CONVERTER],
  ['JSON', JSON_SCHEMA_CONVERTER],
])

/** Reads Confluent's wire format. It asks the registry once for each id. */
export function framedReader(
  registry: RegistryClient,
  type: SchemaType,
  decoderOf: (schema: RegisteredSchema) => Decode,
): Converter['fromBytes'] {
  const { setting } = registry
  const decoders = new Map<number, Decode | Promise<Decode>>()
  /** The ids that have stood for two schemas. A record does not tell which of them it has. */
  const reused = new Set<number>()
  registry.onLoss((id, loss) => loss === 'replaced' && reused.add(id))
  const compiled = (schema: RegisteredSchema): Decode => {
    if (schema.schemaType !== type) {
      const other = CLASSES.get(schema.schemaType) ?? 'a converter for it'
      return refusing(`its type is ${schema.schemaType}. Set ${setting} to ${other}.`)
    }
    try {
      return decoderOf(schema)
    } catch (error) {
      const isOfSchema = [InvalidSchema, DataError, SyntaxError].some((of) => error instanceof of)
      if (isOfSchema) return refusing(errorText(error))
      throw error
    }
  }
  const load = async (id: number, topic: string) => {
    try {
      const subject = `${topic}-${setting.split('.')[0]}`
      const decode = compiled(await registry.byId(id, subject))
      decoders.set(id, decode)
      keepNewest(decoders, MAX_SCHEMAS)
      return decode
    } catch (error) {
      decoders.delete(id)
      throw error
    }
  }
  return (topic, bytes) => {
    if (bytes === null) return NO_DATA
    const id = schemaIdOf(bytes)
    if (id === undefined || id >= 2 ** 31) throw notFramed(bytes, setting)
    if (reused.has(id)) throw reusedId(id, topic, setting)
    const known = decoders.get(id) ?? load(id, topic)
    if (typeof known === 'function') return decoded(known, id, bytes)
    decoders.set(id, known)
    return known.then((decode) => decoded(decode, id, bytes))
  }
}

/** Returns a function that counts one translated type, and throws beyond `MAX_TYPES`. */
export function typeCounter(): () => void {
  let count = 0
  return () => {
    if (++count > MAX_TYPES) throw new DataError(`it has more than ${MAX_TYPES} fields in all`)
  }
}

export function refuseToWrite(setting: string): never {
  throw new ConnectError(
    `this converter is for sinks. Set ${setting} to ${AVRO_CONVERTER} or ${JSON_CONVERTER}.`,
  )
}

function refusing(cause: string): Decode {
  return () => {
    throw new DataError(cause)
  }
}

function decoded(decode: Decode, id: number, bytes: Buffer): Data {
  try {
    return decode(bytes.subarray(DATA_START))
  } catch (error) {
    if (error instanceof ConnectError && !(error instanceof DataError)) throw error
    // The decoders of Protobuf throw plain errors for bad data.
    throw new DataError(`cannot read the bytes with the schema ${id}: ${errorText(error)}`)
  }
}

function reusedId(id: number, topic: string, setting: string): ConnectError {
  return new ConnectError(
    `The schema registry of ${setting} has given the id ${id} to another schema, as after a ` +
      `restore, and the next record of ${topic} may have either. To go on with the schema that ` +
      'the registry has for that id, restart the connector.',
  )
}

function notFramed(bytes: Buffer, setting: string): DataError {
  const isJson = /^\s*[{[]/.test(bytes.toString('utf8', 0, 64))
  const advice = isJson
    ? `They look like JSON: set ${setting} to ${JSON_CONVERTER}, with ${setting}.schemas.enable=false if they have no "schema".`
    : `Set ${setting} to the format that the producer writes, such as StringConverter.`
  return new DataError(
    `Unknown magic byte: the bytes do not begin with the id of a schema. ${advice}`,
  )
}

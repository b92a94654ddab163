import { ConnectError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Converter, ConverterContext } from '../plugins/task.ts'
import {
  AVRO_CONVERTER,
  BYTES_CONVERTER,
  JSON_CONVERTER,
  JSON_SCHEMA_CONVERTER,
  PROTOBUF_CONVERTER,
  STRING_CONVERTER,
} from './definitions.ts'
import { jsonConverter } from './json/json-converter.ts'
import { byteArrayConverter, stringConverter } from './plain-converters.ts'

/** Creates a converter from its full class name and unprefixed keys, without any request. */
export async function openConverter(
  className: string,
  config: Config,
  context: ConverterContext,
): Promise<Converter> {
  const setting = context.isKey ? 'key.converter' : 'value.converter'
  const openRegistry = async () => {
    const { RegistryClient } = await import('./registry/registry-client.ts')
    return RegistryClient.open(config, setting, context)
  }
  switch (className) {
    case JSON_CONVERTER:
      return jsonConverter(config, setting, context.logger)
    case STRING_CONVERTER:
      return stringConverter
    case BYTES_CONVERTER:
      return byteArrayConverter(setting)
    case AVRO_CONVERTER: {
      const { avroConverter } = await import('./avro/avro-converter.ts')
      return avroConverter(await openRegistry(), config, context.isKey)
    }
    case PROTOBUF_CONVERTER: {
      const { protobufConverter } = await import('./registry/protobuf-converter.ts')
      return protobufConverter(await openRegistry(), config, context)
    }
    case JSON_SCHEMA_CONVERTER: {
      const { jsonSchemaConverter } = await import('./registry/json-schema-converter.ts')
      return jsonSchemaConverter(await openRegistry(), context.logger)
    }
    default:
      throw new ConnectError(`there is no converter ${className}`)
  }
}

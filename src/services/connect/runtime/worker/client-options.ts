/** Reads `producer.override.*` and `consumer.override.*` from a connector's config. */
import type { IsolationLevel } from '../../../../client/offsets.ts'
import type { ProducerOptions } from '../../../../client/producer.ts'
import type { Config } from '../../plugins/definition.ts'
import { COMPRESSION_KEY, ISOLATION_KEY } from '../../validation/client-overrides.ts'

const CODECS: readonly ProducerOptions['codec'][] = ['gzip', 'snappy', 'lz4', 'zstd']

export function codecOf(config: Config): ProducerOptions['codec'] {
  return CODECS.find((each) => each === config[COMPRESSION_KEY]) ?? 'none'
}

export function isolationOf(config: Config): IsolationLevel {
  return config[ISOLATION_KEY] === 'read_uncommitted' ? 'read_uncommitted' : 'read_committed'
}

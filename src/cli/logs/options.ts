import { readArguments } from '../read-arguments.ts'
import { UsageError } from '../usage-error.ts'

export type LogsCommand =
  | {
      readonly name: 'logs dump'
      readonly paths: readonly string[]
      readonly batches: boolean
      readonly records: boolean
    }
  | { readonly name: 'logs verify'; readonly paths: readonly string[]; readonly deep: boolean }
  | {
      readonly name: 'logs repair'
      readonly paths: readonly string[]
      readonly giveUpDamaged: boolean
    }
  | { readonly name: 'kafka-dump-log'; readonly options: KafkaDumpOptions }

/** The options of kafka-dump-log.sh. */
export interface KafkaDumpOptions {
  readonly files: readonly string[]
  readonly deepIteration: boolean
  readonly printDataLog: boolean
  /** Whether the files are those of the metadata log. */
  readonly decodesMetadata: boolean
  readonly skipRecordMetadata: boolean
  readonly indexSanityCheck: boolean
  readonly verifyIndexOnly: boolean
  readonly maxBytes: number
}

const DEFAULT_DIRECTORY = './data'
const MAX_BYTES = 2 ** 31 - 1

/** Parses `ottla logs dump|verify|repair [OPTIONS] [PATH…]`. */
export function parseLogs(argv: readonly string[]): LogsCommand {
  const [action, ...rest] = argv
  switch (action) {
    case 'dump': {
      const { values, paths } = read(rest, ['batches', 'records'])
      return {
        name: 'logs dump',
        paths,
        batches: values.has('batches') || values.has('records'),
        records: values.has('records'),
      }
    }
    case 'verify': {
      const { values, paths } = read(rest, ['deep'])
      return { name: 'logs verify', paths, deep: values.has('deep') }
    }
    case 'repair': {
      const { values, paths } = read(rest, ['give-up-damaged'])
      return { name: 'logs repair', paths, giveUpDamaged: values.has('give-up-damaged') }
    }
    default:
      throw new UsageError('expected ottla logs dump, verify or repair; see ottla logs --help')
  }
}

function read(
  argv: readonly string[],
  switches: readonly string[],
): { values: ReadonlySet<string>; paths: readonly string[] } {
  const options = Object.fromEntries(switches.map((name) => [name, { type: 'boolean' as const }]))
  const { values, positionals } = readArguments('ottla logs', {
    args: [...argv],
    options,
    allowPositionals: true,
  })
  const paths = positionals.length === 0 ? [DEFAULT_DIRECTORY] : positionals
  return { values: new Set(Object.keys(values)), paths }
}

/** Parses `ottla kafka-dump-log …`, with the options of Kafka's tool. */
export function parseKafkaDumpLog(argv: readonly string[]): LogsCommand {
  const { values } = readArguments('ottla logs', {
    args: [...argv],
    options: {
      files: { type: 'string' },
      'deep-iteration': { type: 'boolean' },
      'print-data-log': { type: 'boolean' },
      'cluster-metadata-decoder': { type: 'boolean' },
      'skip-record-metadata': { type: 'boolean' },
      'index-sanity-check': { type: 'boolean' },
      'verify-index-only': { type: 'boolean' },
      'max-bytes': { type: 'string' },
      'max-message-size': { type: 'string' },
    },
  })
  const files = (values.files ?? '').split(',').filter((file) => file !== '')
  if (files.length === 0) throw new UsageError('Missing required argument "[files]"')
  const decodesMetadata = values['cluster-metadata-decoder'] ?? false
  const printDataLog = values['print-data-log'] ?? decodesMetadata
  return {
    name: 'kafka-dump-log',
    options: {
      files,
      printDataLog,
      decodesMetadata,
      deepIteration: printDataLog || (values['deep-iteration'] ?? false),
      skipRecordMetadata: values['skip-record-metadata'] ?? false,
      indexSanityCheck: values['index-sanity-check'] ?? false,
      verifyIndexOnly: values['verify-index-only'] ?? false,
      maxBytes: bytesOf('max-bytes', values['max-bytes']),
    },
  }
}

function bytesOf(name: string, text = String(MAX_BYTES)): number {
  if (/^\d+$/.test(text) && Number(text) <= MAX_BYTES) return Number(text)
  throw new UsageError(`--${name} must be a number of bytes, not "${text}"`)
}

import { type OptionTable, parseOptions } from '../parse-options.ts'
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

export const logsOptions = {
  dump: {
    batches: { doc: 'also show each batch' },
    records: { doc: 'also show each batch and its records' },
  },
  verify: { deep: { doc: 'also decompress and check all records' } },
  repair: { 'give-up-damaged': { doc: 'move damaged batches out of the log, to separate files' } },
} as const satisfies Readonly<Record<string, OptionTable>>

export const kafkaDumpOptions = {
  files: { argument: 'FILE,…', doc: 'the segments and indexes to print' },
  'deep-iteration': { doc: 'also print a line for each record' },
  'print-data-log': { doc: 'like --deep-iteration, with keys and values' },
  'cluster-metadata-decoder': { doc: 'print the records of the metadata log as JSON' },
  'skip-record-metadata': { doc: 'leave out the offset, time and sizes of each record' },
  'index-sanity-check': { doc: 'only check that the indexes are well-formed' },
  'verify-index-only': { doc: 'check the indexes against the log without printing them' },
  'max-bytes': { argument: 'N', doc: 'read at most this much of each segment' },
  'max-message-size': { argument: 'N', doc: 'accepted, without effect' },
} as const satisfies OptionTable

/** Parses `ottla logs dump|verify|repair [OPTIONS] [PATH…]`. */
export function parseLogs(args: readonly string[]): LogsCommand {
  const [verb, ...rest] = args
  if (verb !== 'dump' && verb !== 'verify' && verb !== 'repair') {
    throw new UsageError('expected ottla logs dump, verify or repair; see ottla logs --help')
  }
  const parsed = parseOptions(logsOptions[verb], rest, { command: 'ottla logs' })
  const paths = parsed.words.length === 0 ? [DEFAULT_DIRECTORY] : parsed.words
  switch (verb) {
    case 'dump': {
      const records = parsed.has('records')
      return { name: 'logs dump', paths, batches: records || parsed.has('batches'), records }
    }
    case 'verify':
      return { name: 'logs verify', paths, deep: parsed.has('deep') }
    case 'repair':
      return { name: 'logs repair', paths, giveUpDamaged: parsed.has('give-up-damaged') }
  }
}

/** Parses `ottla kafka-dump-log …`, with the options of Kafka's tool. */
export function parseKafkaDumpLog(args: readonly string[]): LogsCommand {
  const parsed = parseOptions(kafkaDumpOptions, args, {
    command: 'kafka-dump-log',
    abbreviates: true,
  })
  const [extra] = parsed.words
  if (extra !== undefined) throw new UsageError(`unexpected argument "${extra}"`)
  const files = (parsed.one('files') ?? '').split(',').filter((file) => file !== '')
  if (files.length === 0) throw new UsageError('This command needs --files.')
  const decodesMetadata = parsed.has('cluster-metadata-decoder')
  const printDataLog = decodesMetadata || parsed.has('print-data-log')
  return {
    name: 'kafka-dump-log',
    options: {
      files,
      printDataLog,
      decodesMetadata,
      deepIteration: printDataLog || parsed.has('deep-iteration'),
      skipRecordMetadata: parsed.has('skip-record-metadata'),
      indexSanityCheck: parsed.has('index-sanity-check'),
      verifyIndexOnly: parsed.has('verify-index-only'),
      maxBytes: bytesOf('max-bytes', parsed.one('max-bytes')),
    },
  }
}

function bytesOf(name: string, text = String(MAX_BYTES)): number {
  if (/^\d+$/.test(text) && Number(text) <= MAX_BYTES) return Number(text)
  throw new UsageError(`--${name} must be a number of bytes, not "${text}"`)
}

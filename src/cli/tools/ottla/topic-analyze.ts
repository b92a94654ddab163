import { sizeText } from '../../../base/size-text.ts'
import { MIB } from '../../../config/keys/row.ts'
import { startWorker } from '../../../env/node/process/worker-process.ts'
import { analyzeTopic } from '../../../services/analysis/analyze.ts'
import {
  inSample,
  noteOn,
  percent,
  sampleText,
  type TopicAnalysis,
} from '../../../services/analysis/report.ts'
import { SharedSchemas } from '../../../services/schemas/shared-schemas.ts'
import { UsageError } from '../../usage-error.ts'
import { ProgressLine } from '../sql/read-progress.ts'
import type { Command } from './command.ts'
import { facts, type Output, type OutputStyle, table } from './output.ts'
import { undecodedWarning } from './record-output.ts'

const SAMPLE_RECORDS = 100_000
const MAX_SAMPLE_RECORDS = 5_000_000
/** The sample may have this many bytes for each record that is asked for. */
const BYTES_PER_RECORD = 1_000
const MIN_SAMPLE_BYTES = 100_000_000
const MAX_VALUE_BYTES = 16 * MIB
const SHOWN_FIELDS = 30
const SHOWN_PARTITIONS = 12

export const analyze: Command = {
  words: 'TOPIC',
  wordCount: [1, 1],
  summary: 'show what the bytes of a topic go to, its skew, and what could be saved',
  options: {
    sample: {
      short: 'n',
      argument: 'N',
      doc: `measure at most this many records (default: ${SAMPLE_RECORDS})`,
    },
    all: { doc: 'list all fields and partitions, not only the largest' },
  },
  async run(client, options, { terminal, complain, world }) {
    const [topic = ''] = options.words
    const records = options.number('sample', 1) ?? SAMPLE_RECORDS
    if (records > MAX_SAMPLE_RECORDS) {
      throw new UsageError(`--sample must be at most ${MAX_SAMPLE_RECORDS}`)
    }
    const schemas = new SharedSchemas(client, startWorker)
    const decoder = schemas.decoder().sparse
    const progress = new ProgressLine(terminal, world.clock)
    let read = 0
    try {
      const analysis = await analyzeTopic(client, topic, {
        limits: { records, bytes: Math.max(MIN_SAMPLE_BYTES, records * BYTES_PER_RECORD) },
        maxValueBytes: MAX_VALUE_BYTES,
        toJson: (bytes) => decoder.toJson(bytes, { topic }),
        maySeeSizes: true,
        onRead(amount, total) {
          read += amount.records
          progress.set({ topic, read, total })
        },
      })
      return {
        json: analysis,
        text: (style) => textOf(analysis, options.has('all'), style),
        isFailure:
          schemas.cache.failure !== undefined || analysis.sample.partitionsWithoutLeader.length > 0,
      }
    } finally {
      progress.stop()
      if (schemas.cache.failure) complain(undecodedWarning(schemas.cache.failure))
      schemas.close()
    }
  },
}

function textOf(analysis: TopicAnalysis, isAll: boolean, style: OutputStyle): string {
  const { topic, sample, findings } = analysis
  const sentences = findings.map((each) => `${wrapped(style.shown(each), style.width)}\n`).join('')
  const none =
    sample.partitionsWithoutLeader.length === 0
      ? 'committed records'
      : 'records that can be read now'
  if (sample.records === 0) return `${style.shown(topic)} has no ${none}\n${sentences}`
  const head = `${style.bold(style.shown(topic))}: ${sampleText(sample)} (${sizeText(sample.bytes)})\n`
  const parts = [sizes, fields, keys, partitions, savings].flatMap((part) => part(analysis, isAll))
  const texts = parts.map((part) =>
    typeof part === 'string' ? `${style.dim(part)}\n` : `\n${part.text(style)}`,
  )
  return `${head}${texts.join('')}\n${sentences || 'Nothing stands out.\n'}`
}

/** Tables, and the remarks below them. */
type Parts = readonly (Output | string)[]

/** Formats a share as a percentage, aligned to the right in its column. */
function aligned(share: number, column: string): string {
  return percent(share).padStart(Math.max(column.length, '<0.1 %'.length))
}

function sizes({ sizes }: TopicAnalysis): Parts {
  const rows = Object.entries(sizes).map(([part, { share, mean, median, p90, p99, max }]) => [
    part,
    aligned(share, 'share'),
    ...[mean, median, p90, p99, max],
  ])
  return [table(['bytes of', ' share', 'mean', 'median', 'p90', 'p99', 'max'], rows, '')]
}

function fields({ fields, values, sample }: TopicAnalysis, isAll: boolean): Parts {
  const least = fields.map(({ bytes }) => bytes).sort((left, right) => right - left)[SHOWN_FIELDS]
  const shown = isAll || least === undefined ? fields : fields.filter(({ bytes }) => bytes >= least)
  const rows = shown
    .slice(0, isAll ? undefined : SHOWN_FIELDS)
    .map((field) => [
      field.path,
      aligned(field.share, 'share'),
      Math.round(field.bytes / sample.records),
      noteOn(field),
    ])
  const none = 'no fields: the values are not JSON objects, and have no known schema'
  return [
    table(['field', ' share', 'bytes per record', 'note'], rows, none),
    ...(rows.length < fields.length ? [`${fields.length - rows.length} more with --all`] : []),
    ...(values.decoded > 0 ? ['estimated from the decoded values'] : []),
    ...(values.other > 0 && rows.length > 0
      ? [`values${inSample(sample)} that are left out: ${values.other}`]
      : []),
  ]
}

function keys({ keys, values, sample }: TopicAnalysis): Parts {
  const rows = keys.mostFrequent.map(({ key, share, records }) => [
    key === '' ? '(empty)' : key,
    aligned(share, 'share'),
    records,
  ])
  return [
    facts(`keys${inSample(sample)}`, [
      [`distinct${inSample(sample)}`, keys.distinct],
      ['records without one', keys.recordsWithoutKey],
      ['tombstones', values.tombstones],
    ]),
    ...(rows.length === 0 ? [] : [table(['most frequent', ' share', 'records'], rows, '')]),
  ]
}

function partitions({ partitions }: TopicAnalysis, isAll: boolean): Parts {
  const isCut = !isAll && partitions.length > SHOWN_PARTITIONS
  const shown = isCut
    ? partitions.toSorted((left, right) => right.offsets - left.offsets).slice(0, SHOWN_PARTITIONS)
    : partitions
  const rows = shown.map(({ partition, share, offsets, bytes }) => [
    partition,
    aligned(share, 'share'),
    offsets,
    bytes === null ? null : sizeText(bytes).padStart('on disk'.length),
  ])
  return [
    table(['partition', ' share', 'offsets', 'on disk'], rows, ''),
    ...(isCut ? [`${partitions.length - rows.length} more with --all`] : []),
  ]
}

function savings({ compression, compaction, sample }: TopicAnalysis): Parts {
  if (compression === null) return []
  const [same, full] = ['in the same batches', 'in full batches']
  const rows = compression.savings.map(({ codec, sameBatches, fullBatches }) => [
    codec,
    aligned(sameBatches, same),
    aligned(fullBatches, full),
  ])
  const inUse = Object.entries(compression.inUse).map(([name, each]) => `${name} ${percent(each)}`)
  const saved: (readonly [string, string])[] = compaction
    ? [[sample.isWhole ? 'would save' : 'in the sample', percent(compaction.measuredSaving)]]
    : [['would save', 'nothing, without keys']]
  if (compaction && !sample.isWhole) saved.push(['estimated', percent(compaction.estimatedSaving)])
  return [
    table(['would save', same, full], rows, ''),
    `compression now: ${inUse.join(', ')}; records per batch: ${compression.recordsPerBatch}`,
    facts('compaction', saved),
  ]
}

function wrapped(sentence: string, width: number): string {
  const lines = ['-']
  for (const word of sentence.split(/ (?!%)/)) {
    const last = lines.length - 1
    if (`${lines[last]} ${word}`.length < width) lines[last] += ` ${word}`
    else lines.push(`  ${word}`)
  }
  return lines.join('\n')
}

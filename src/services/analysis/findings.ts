import { type FieldShare, noteOn, percent, type TopicAnalysis } from './report.ts'

type Figures = Omit<TopicAnalysis, 'findings'>

/** A saving or a cost is reported from this share of the bytes on. */
const NOTABLE = 0.2
/** A partition or a key counts as skewed from this multiple of the mean on. */
const SKEWED = 1.5
/** Skew is not reported for fewer records, where it may be chance. */
const MIN_RECORDS = 100
const NAMED_FIELDS = 4
const ENVELOPE = "Connect's JsonConverter leaves the schema out with schemas.enable=false."

/** Returns sentences that say what stands out in a topic's figures, and what would help. */
export function findingsOf(figures: Figures, isCompacted: boolean): readonly string[] {
  return [
    ...gaps(figures),
    compression(figures),
    compaction(figures, isCompacted),
    fieldsWith(figures, 'always null', 'Leave them out.'),
    fieldsWith(figures, 'always the same', hasEnvelope(figures) ? ENVELOPE : ''),
    fieldsWith(figures, 'repeats per key', 'A compacted topic of its own could hold that once.'),
    layout(figures),
    skewOfPartitions(figures),
    skewOfKeys(figures),
  ].flatMap((sentence) => (sentence ? [sentence.trim()] : []))
}

function gaps({ sample: { unreadableBatches, partitionsWithoutLeader } }: Figures) {
  const leaderless = partitionsWithoutLeader.length
  return [
    leaderless > 0 && `Partitions without a working leader are left out: ${leaderless}.`,
    unreadableBatches > 0 && `Batches that cannot be read are left out: ${unreadableBatches}.`,
  ]
}

function compression({ compression }: Figures): string | undefined {
  const [zstd] = compression?.savings ?? []
  if (zstd === undefined) return undefined
  const { codec, sameBatches, fullBatches } = zstd
  const asIs = `compression.type=${codec} would save ${percent(sameBatches)}`
  if (fullBatches - Math.max(0, sameBatches) < NOTABLE) {
    return sameBatches < NOTABLE ? undefined : `${asIs} of the stored bytes.`
  }
  const cure = `${percent(fullBatches)} with full batches (the producer's linger.ms and batch.size)`
  if (sameBatches >= NOTABLE) return `${asIs} of the stored bytes, and ${cure}.`
  return `Batches are too small to compress well. ${codec} would save ${cure}.`
}

function compaction({ compaction, keys, sample }: Figures, isCompacted: boolean) {
  if (compaction === null || compaction.estimatedSaving < NOTABLE) return undefined
  const saving = `${sample.isWhole ? '' : 'about '}${percent(compaction.estimatedSaving)}`
  if (isCompacted) return `The cleaner has yet to remove ${saving} of the bytes.`
  const needs = keys.recordsWithoutKey > 0 ? ' It needs a key in every record.' : ''
  return `If only the latest record of a key matters, compaction would save ${saving}.${needs}`
}

function fieldsWith({ fields }: Figures, note: string, advice: string): string | undefined {
  const found: FieldShare[] = []
  for (const field of fields) {
    const outer = found.at(-1)?.path
    const isWithin = outer && ['.', '['].some((mark) => field.path.startsWith(outer + mark))
    if (noteOn(field) === note && !isWithin) found.push(field)
  }
  const share = found.reduce((sum, each) => sum + each.share, 0)
  if (share < 0.01) return undefined
  const names = found.sort((left, right) => right.bytes - left.bytes).map(({ path }) => path)
  const more = names.length > NAMED_FIELDS ? ` and ${names.length - NAMED_FIELDS} more` : ''
  const what = note === 'repeats per key' ? 'what repeats per key' : `what is ${note}`
  const list = names.slice(0, NAMED_FIELDS).join(', ') + more
  return `${percent(share)} of the values' bytes go to ${what}: ${list}. ${advice}`
}

function hasEnvelope({ fields }: Figures): boolean {
  const named = (name: string) => fields.find(({ path }) => path === name)
  return named('schema')?.isConstant === true && named('payload') !== undefined
}

function layout({ values: { namesShare, whitespaceShare } }: Figures): string | undefined {
  if (whitespaceShare >= NOTABLE / 2) {
    return `${percent(whitespaceShare)} of the values' bytes are whitespace.`
  }
  if (namesShare < 2 * NOTABLE) return undefined
  const cure = 'Avro and Protobuf do not store them.'
  return `${percent(namesShare)} of the values' bytes are names of fields. ${cure}`
}

function skewOfPartitions({ partitions }: Figures): string | undefined {
  const [fullest] = partitions.toSorted((left, right) => right.offsets - left.offsets)
  if (fullest === undefined || fullest.offsets < MIN_RECORDS) return undefined
  const times = fullest.share * partitions.length
  if (times < SKEWED) return undefined
  const share = `${percent(fullest.share)} of the offsets`
  return `Partition ${fullest.partition} has ${share}, ${times.toFixed(1)} times the mean.`
}

function skewOfKeys({ keys: { mostFrequent, distinct } }: Figures): string | undefined {
  const [top] = mostFrequent
  if (top === undefined || top.records < MIN_RECORDS || top.share < NOTABLE / 2) return undefined
  if (distinct > 1 && top.share * distinct < SKEWED) return undefined
  const limit = 'which one consumer of a group has to read'
  return `The key ${top.key} has ${percent(top.share)} of the records, ${limit}.`
}

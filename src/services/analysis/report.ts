// What `ottla topic analyze -o json` prints. The console's page shares this file, so it imports
// nothing. A share lies between 0 and 1.

export interface TopicAnalysis {
  readonly topic: string
  readonly sample: SampleData
  /** What stands out, in sentences. */
  readonly findings: readonly string[]
  readonly sizes: Readonly<Record<'record' | 'key' | 'value' | 'headers', SizeData>>
  readonly values: ValuesData
  /** The fields of the values, the largest first, each followed by the fields within it. */
  readonly fields: readonly FieldShare[]
  readonly keys: KeysData
  readonly partitions: readonly PartitionShare[]
  /** What each codec would save, or null if there are no records. */
  readonly compression: CompressionData | null
  /** What compaction would save, or null if no record has a key. */
  readonly compaction: CompactionData | null
}

export interface SampleData {
  readonly records: number
  /** The uncompressed size of the sampled records. */
  readonly bytes: number
  /** Whether the sample has all committed records of the topic. */
  readonly isWhole: boolean
  readonly estimatedRecordsOfTopic: number
  readonly unreadableBatches: number
  /** These are left out of all figures. A leader that tells no offsets counts as none. */
  readonly partitionsWithoutLeader: readonly number[]
}

/** Statistics of sizes, in bytes before compression. */
export interface SizeData {
  readonly share: number
  readonly mean: number
  readonly median: number
  readonly p90: number
  readonly p99: number
  readonly max: number
}

export interface ValuesData {
  readonly json: number
  /** The number of values in Avro or Protobuf. The shares of their fields are estimates. */
  readonly decoded: number
  /** The number of values in other formats, or too large to look into. */
  readonly other: number
  readonly tombstones: number
  /** The shares of all values' bytes that go to JSON field names, and to whitespace. */
  readonly namesShare: number
  readonly whitespaceShare: number
}

export interface FieldShare {
  /** The field's path, such as `items[].sku`. `*` stands for any key of a map-like object. */
  readonly path: string
  /** The field's share of the bytes of all values, including its name and the fields within it. */
  readonly share: number
  readonly bytes: number
  readonly occurrences: number
  readonly nullShare: number
  readonly isConstant: boolean
  /** How often the field is as in its key's previous record. Null after too few comparisons. */
  readonly repeatShare: number | null
}

/** The counts are those of the sample. The topic has at least as many. */
export interface KeysData {
  readonly distinct: number
  readonly recordsWithoutKey: number
  /** The most frequent of the keys that repeat. A long key is cut, and a binary one is in hex. */
  readonly mostFrequent: readonly {
    readonly key: string
    readonly records: number
    readonly share: number
  }[]
}

/** The size of one partition, measured on the whole topic and not on the sample. */
export interface PartitionShare {
  readonly partition: number
  readonly offsets: number
  readonly share: number
  /** The size on the leader's disk, or null if the user may not know it. */
  readonly bytes: number | null
}

export interface CompressionData {
  /** The share of the records that is stored with each codec, or with `none`. */
  readonly inUse: Readonly<Record<string, number>>
  readonly recordsPerBatch: number
  /** The shares of the stored bytes that each codec would save; negative if it would take more. */
  readonly savings: readonly {
    readonly codec: string
    readonly sameBatches: number
    readonly fullBatches: number
  }[]
}

/** What compaction would save, as shares of the bytes of the records with a key. */
export interface CompactionData {
  /** The saving within the sample. The topic has at least about as much to gain. */
  readonly measuredSaving: number
  /** The saving for the topic, estimated from how many keys the sample seems to have missed. */
  readonly estimatedSaving: number
}

export function shareOf(part: number, whole: number): number {
  return whole === 0 ? 0 : Math.round((10_000 * part) / whole) / 10_000
}

/** Formats a share as `12 %` or `0.4 %`. A positive share below 1 never becomes 0 % or 100 %. */
export function percent(share: number): string {
  const size = Math.abs(share)
  if (size > 0 && size < 0.001) return share < 0 ? '0 %' : '<0.1 %'
  if (share > 0.99 && share < 1) return `${Math.floor(1_000 * share) / 10} %`
  return `${Number((100 * share).toFixed(size < 0.1 ? 1 : 0))} %`
}

/** Returns what is remarkable about a field, such as "always null", or an empty text. */
export function noteOn({ nullShare, isConstant, repeatShare }: FieldShare): string {
  if (nullShare === 1) return 'always null'
  if (isConstant) return 'always the same'
  if (nullShare >= 0.5) return `null in ${percent(nullShare)}`
  return repeatShare !== null && repeatShare >= 0.9 ? 'repeats per key' : ''
}

/** Returns the words that mark a count as one of the sample. They are empty if that is the topic. */
export function inSample({ isWhole, partitionsWithoutLeader }: SampleData): string {
  return isWhole && partitionsWithoutLeader.length === 0 ? '' : ' in the sample'
}

/** Describes the sample in words that complete "measured on …". */
export function sampleText(sample: SampleData): string {
  const { records, isWhole, estimatedRecordsOfTopic, partitionsWithoutLeader } = sample
  const [read, all] = [records, estimatedRecordsOfTopic].map((each) => each.toLocaleString('en'))
  if (partitionsWithoutLeader.length > 0) return `${read} of the records that can be read now`
  if (!isWhole) return `${read} of about ${all} records, spread over the topic`
  return records === 1 ? 'the only record' : `all ${read} records`
}

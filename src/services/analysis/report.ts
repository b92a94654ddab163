// What `ottla topic analyze -o json` prints. The console's page shares this file, so it imports
// nothing. A share lies between 0 and 1.

export interface TopicAnalysis {
  readonly topic: string
  readonly sample: SampleData
  /** What stands out, in sentences. */
  readonly findings: readonly string[]
  readonly sizes: Readonly<Record<'record' | 'key' | 'value' | 'headers', SizeData>>
  readonly values: ValuesData
  /** Each is followed by those within it; the largest first. */
  readonly fields: readonly FieldShare[]
  readonly keys: KeysData
  readonly partitions: readonly PartitionShare[]
  /** Null without records. */
  readonly compression: CompressionData | null
  /** Null without keys. */
  readonly compaction: CompactionData | null
}

export interface SampleData {
  readonly records: number
  /** Uncompressed. */
  readonly bytes: number
  /** Whether these are all committed records of the topic. */
  readonly isWhole: boolean
  readonly estimatedRecordsOfTopic: number
  readonly unreadableBatches: number
  readonly partitionsWithoutLeader: readonly number[]
}

/** In bytes, before compression. */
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
  /** In Avro or Protobuf. The shares of their fields are estimated from the decoded values. */
  readonly decoded: number
  /** Neither of these, or too large to look into. */
  readonly other: number
  readonly tombstones: number
  /** Of the bytes of all values: the names of JSON's fields, and its layout. */
  readonly namesShare: number
  readonly whitespaceShare: number
}

export interface FieldShare {
  /** Such as `items[].sku`. `*` stands for the members of an object with too many names. */
  readonly path: string
  /** Of the bytes of all values, with its name and the fields within it. */
  readonly share: number
  readonly bytes: number
  readonly occurrences: number
  readonly nullShare: number
  readonly isConstant: boolean
  /** How often it equals that in the key's previous record. Null if there were too few. */
  readonly repeatShare: number | null
}

export interface KeysData {
  readonly distinct: number
  readonly recordsWithoutKey: number
  /** Those that repeat. A long key is cut, and a binary one is in hex. */
  readonly mostFrequent: readonly {
    readonly key: string
    readonly records: number
    readonly share: number
  }[]
}

/** Of the whole topic, not of the sample. */
export interface PartitionShare {
  readonly partition: number
  readonly offsets: number
  readonly share: number
  /** On the leader's disk. Null if the user may not know. */
  readonly bytes: number | null
}

export interface CompressionData {
  /** The share of the records that is stored with each codec, or with `none`. */
  readonly inUse: Readonly<Record<string, number>>
  readonly recordsPerBatch: number
  /** Shares of the stored bytes; negative if it would take more. */
  readonly savings: readonly {
    readonly codec: string
    readonly sameBatches: number
    readonly fullBatches: number
  }[]
}

/** Shares of the bytes of records with a key. */
export interface CompactionData {
  /** Within the sample. The topic has at least about as much to gain. */
  readonly measuredSaving: number
  /** For the topic, from how many keys the sample seems to have missed. */
  readonly estimatedSaving: number
}

export function shareOf(part: number, whole: number): number {
  return whole === 0 ? 0 : Math.round((10_000 * part) / whole) / 10_000
}

/** `12 %`, `0.4 %`. Nothing is rounded to none or to all. */
export function percent(share: number): string {
  const size = Math.abs(share)
  if (size > 0 && size < 0.001) return share < 0 ? '0 %' : '<0.1 %'
  if (share > 0.99 && share < 1) return `${Math.floor(1_000 * share) / 10} %`
  return `${Number((100 * share).toFixed(size < 0.1 ? 1 : 0))} %`
}

/** Empty if nothing is remarkable about the field. */
export function noteOn({ nullShare, isConstant, repeatShare }: FieldShare): string {
  if (nullShare === 1) return 'always null'
  if (isConstant) return 'always the same'
  if (nullShare >= 0.5) return `null in ${percent(nullShare)}`
  return repeatShare !== null && repeatShare >= 0.9 ? 'repeats per key' : ''
}

/** Completes "measured on …". */
export function sampleText({ records, isWhole, estimatedRecordsOfTopic }: SampleData): string {
  const [read, all] = [records, estimatedRecordsOfTopic].map((each) => each.toLocaleString('en'))
  if (!isWhole) return `${read} of about ${all} records, spread over the topic`
  return records === 1 ? 'the only record' : `all ${read} records`
}

// What a worker for schemas is asked, and what it answers. All of it is plain data.

import type { CheckedRecords, RecordsToCheck } from './check-records.ts'
import type { DecodedForm, JsonForm, RecordType } from './formats/format.ts'
import type { CompatibilityLevel } from './levels.ts'
import type { Fingerprints } from './schema.ts'
import type { SchemaSource } from './schema-source.ts'

export interface Description {
  /** The canonical text, or the normalized one if that was asked for. */
  readonly text: string
  readonly fingerprints: Fingerprints
  /** Why the strict rules for new schemas refuse this one, though the lenient rules accept it. */
  readonly flaw: string | undefined
}

export interface ValueToEncode {
  readonly json: string
  /** Chooses among the messages of a Protobuf file. */
  readonly messageName: string | undefined
}

export interface Sample {
  /** A value that the encoder has accepted. Undefined if none can be made. */
  readonly json?: string
  readonly whyNot?: string
  /** The names of the first messages of a Protobuf file. */
  readonly messages: readonly string[]
}

export interface RoundTrip {
  /** The Protobuf message that the data has. */
  readonly messageName: string | undefined
  /** Whether encoding the JSON gives the same bytes. */
  readonly isExact: boolean
}

interface Jobs {
  describe: {
    given: { readonly source: SchemaSource; readonly isNormalizing: boolean }
    result: Description
  }
  /** Returns the reasons why `source` is incompatible with `earlier`. */
  compare: {
    given: {
      readonly source: SchemaSource
      readonly earlier: SchemaSource
      readonly level: CompatibilityLevel
    }
    result: readonly string[]
  }
  /** Converts a Protobuf schema to a serialized descriptor, or to text. */
  convert: {
    given: { readonly source: SchemaSource; readonly isSerialized: boolean }
    result: string
  }
  /**
   * Converts the records that are concatenated in `data`, each with its schema id, to JSON. If the
   * output gets long, the last records are left out.
   */
  decode: {
    given: {
      readonly source: SchemaSource
      readonly data: Uint8Array
      readonly lengths: readonly number[]
      readonly form?: DecodedForm | undefined
    }
    /** The texts in UTF-8, concatenated. The length is -1 for a record that does not fit. */
    result: { readonly texts: Uint8Array; readonly lengths: readonly number[] }
  }
  /** Returns each value's bytes, or why it does not fit. A large output omits the last values. */
  encode: {
    given: {
      readonly source: SchemaSource
      readonly values: readonly ValueToEncode[]
      readonly form: JsonForm | undefined
    }
    result: readonly (Uint8Array | string)[]
  }
  /**
   * Returns why each value concatenated in `data` does not fit, or undefined if it does. The values
   * have no schema id or message indexes, and are binary or in the standard JSON encoding.
   */
  mismatches: {
    given: {
      readonly source: SchemaSource
      readonly data: Uint8Array
      readonly lengths: readonly number[]
      readonly isJson: boolean
    }
    result: readonly (string | undefined)[]
  }
  sample: {
    given: { readonly source: SchemaSource; readonly messageName: string | undefined }
    result: Sample
  }
  /** Encodes `json`, which was decoded from `data`, and compares the bytes. */
  roundTrip: {
    given: { readonly source: SchemaSource; readonly data: Uint8Array; readonly json: string }
    result: RoundTrip
  }
  recordTypes: { given: { readonly source: SchemaSource }; result: readonly RecordType[] }
  /** Finds the produced records that do not fit. A costly job leaves the last ones unchecked. */
  check: { given: RecordsToCheck; result: CheckedRecords }
}

export type JobKind = keyof Jobs
export type JobInput<Kind extends JobKind> = Jobs[Kind]['given']
export type JobResult<Kind extends JobKind> = Jobs[Kind]['result']
export type Job = { [Kind in JobKind]: { readonly kind: Kind } & JobInput<Kind> }[JobKind]

export type FromWorker =
  | { readonly kind: 'ready' }
  | { readonly kind: 'done'; readonly result: JobResult<JobKind> }
  /** The job has failed because a schema is invalid. */
  | { readonly kind: 'invalid'; readonly message: string }
  | { readonly kind: 'failed'; readonly message: string }

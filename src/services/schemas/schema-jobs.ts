// What a worker for schemas is asked, and what it answers. All of it is plain data.

import type { CheckedRecords, RecordsToCheck } from './check-records.ts'
import type { JsonForm, RecordType } from './formats/format.ts'
import type { CompatibilityLevel } from './levels.ts'
import type { Fingerprints } from './schema.ts'
import type { SchemaSource } from './schema-source.ts'

export interface Description {
  /** The canonical text, or the normalized one if that was asked for. */
  readonly text: string
  readonly fingerprints: Fingerprints
  /** Why the strict rules for new schemas refuse it, though the lenient ones accept it. */
  readonly flaw: string | undefined
}

export interface ValueToEncode {
  readonly json: string
  /** Chooses among the messages of a Protobuf file. */
  readonly messageName: string | undefined
}

interface Jobs {
  describe: {
    given: { readonly source: SchemaSource; readonly isNormalizing: boolean }
    result: Description
  }
  /** Why `source` may not follow `earlier`. */
  compare: {
    given: {
      readonly source: SchemaSource
      readonly earlier: SchemaSource
      readonly level: CompatibilityLevel
    }
    result: readonly string[]
  }
  /** A Protobuf schema as a descriptor, or as text. */
  convert: {
    given: { readonly source: SchemaSource; readonly isSerialized: boolean }
    result: string
  }
  /**
   * Records, one after the other in `data`, as JSON; undefined for one that does not fit. If the
   * texts are long, only those of the first records.
   */
  decode: {
    given: {
      readonly source: SchemaSource
      readonly data: Uint8Array
      readonly lengths: readonly number[]
      readonly form?: JsonForm | undefined
    }
    result: readonly (string | undefined)[]
  }
  /**
   * The data of each value, or why it does not fit. If they are large, the last ones are left out.
   */
  encode: {
    given: {
      readonly source: SchemaSource
      readonly values: readonly ValueToEncode[]
      readonly form: JsonForm | undefined
    }
    result: readonly (Uint8Array | string)[]
  }
  /**
   * Why each value, one after the other in `data`, does not fit; undefined if it does. They have
   * neither the id of a schema nor message indexes, and are binary or in the standard form of JSON.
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
  recordTypes: { given: { readonly source: SchemaSource }; result: readonly RecordType[] }
  /** Which records of a producer do not fit. If that is much work, the last ones are left out. */
  check: { given: RecordsToCheck; result: CheckedRecords }
}

export type JobKind = keyof Jobs
export type JobInput<Kind extends JobKind> = Jobs[Kind]['given']
export type JobResult<Kind extends JobKind> = Jobs[Kind]['result']
export type Job = { [Kind in JobKind]: { readonly kind: Kind } & JobInput<Kind> }[JobKind]

export type FromWorker =
  | { readonly kind: 'ready' }
  | { readonly kind: 'done'; readonly result: JobResult<JobKind> }
  /** A schema is to blame. */
  | { readonly kind: 'invalid'; readonly message: string }
  | { readonly kind: 'failed'; readonly message: string }

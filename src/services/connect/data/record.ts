import type { Data } from './schema.ts'

export interface Header {
  readonly key: string
  /** A sink gets the bytes of a header, with the schema `bytes`. */
  readonly data: Data
}

export interface ConnectRecord {
  readonly topic: string
  readonly key: Data
  /** The key for a compacted topic, of a source's record that concerns all keys and has none. */
  readonly standInKey?: Data
  readonly value: Data
  readonly headers: readonly Header[]
  readonly timestampMs?: number | undefined
  /** A source leaves the partition undefined to have it chosen by the key. */
  readonly partition?: number | undefined
  /** Only the records of a sink have an origin. */
  readonly origin?: Origin
}

/** Where a record was read. Transforms do not change it. */
export interface Origin {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

export interface SinkRecord extends ConnectRecord {
  readonly origin: Origin
  readonly timestampMs: number
}

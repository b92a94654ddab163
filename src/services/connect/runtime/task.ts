/** What a node and the process of a connector exchange, all of it plain data. */
import type { JsonObject } from '../../../base/json/json.ts'
import type { Config } from '../plugins/definition.ts'
import type { Settings } from '../validation/settings.ts'
import type { Limits } from './limits/limits.ts'
import type { Secrets } from './limits/redact.ts'

export interface Plugin {
  readonly className: string
  readonly config: Config
}

/** `Settings`, with the names of classes in place of their definitions. */
export interface TaskSettings
  extends Omit<Settings, 'connector' | 'keyConverter' | 'valueConverter' | 'transforms'> {
  readonly connector: Plugin
  readonly keyConverter: Plugin
  readonly valueConverter: Plugin
  readonly transforms: readonly (Plugin & { readonly alias: string; readonly predicate?: Plugin })[]
}

export const LOG_LEVELS = ['TRACE', 'DEBUG', 'INFO', 'WARN', 'ERROR', 'FATAL', 'OFF'] as const

export type LogLevel = (typeof LOG_LEVELS)[number]

/** What may change while the process runs. */
export interface Notice {
  readonly logLevel: LogLevel
  /** Changes when a user resets the list of the topics in use. */
  readonly topicsVersion: string
}

export interface Task extends Notice {
  /** Tells this connector from an earlier or later one of the same name. */
  readonly jobId: string
  readonly plan: TaskSettings
  readonly limits: Limits
  readonly secrets: Secrets
  /** As the last process has reported them. */
  readonly counts: Readonly<Counts>
  /** Those of the last process, unless a user has ended it. */
  readonly warnings: readonly string[]
}

/**
 * Totals since the connector was created. A crash loses the counts of the last second, and records
 * that are read again are counted again.
 */
export type Counts = {
  /** From the source, or from the topics of a sink. */
  read: number
  /** Committed by a source, or handed to a sink. */
  written: number
  /** Of the keys and values in Kafka. */
  bytes: number
  /** Records that were tolerated. */
  errors: number
  deadLetters: number
}

export type Progress = {
  readonly counts: Readonly<Counts>
  /** Of a sink: offsets that are in its topics, and not in its target yet. */
  readonly lag: number | null
  /** Why it does nothing at the moment. */
  readonly waiting: string | null
  /** What its plugin reports. */
  readonly task: JsonObject
}

export interface LogLine {
  readonly level: LogLevel
  readonly fields: JsonObject
  readonly message: string
}

export interface ConnectorTypes {
  readonly task: Task
  readonly report:
    | { readonly progress: Progress; readonly isStarted: boolean }
    | { readonly line: LogLine }
  readonly result: undefined
  readonly notice: Notice
}

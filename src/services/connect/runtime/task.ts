/** What a node and the process of a connector exchange, all of it plain data. */

import type { JsonObject } from '../../../base/json/json.ts'
import type { Notice } from '../../notices/notice.ts'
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

/** The settings that a node can change while the connector's process runs. */
export interface LiveSettings {
  readonly logLevel: LogLevel
  /** Changes when a user resets the list of the topics in use. */
  readonly topicsVersion: string
}

export interface Task extends LiveSettings {
  /** Tells this connector from an earlier or later one of the same name. */
  readonly jobId: string
  readonly plan: TaskSettings
  readonly limits: Limits
  /** The memory limit of the connector's process. */
  readonly maxMemoryBytes: number
  readonly secrets: Secrets
  readonly referredKeys: readonly string[]
  /** The counts that the previous process reported last. */
  readonly counts: Readonly<Counts>
}

/**
 * Totals since the connector was created. A crash loses the counts of the last second, and records
 * that are read again are counted again.
 */
export type Counts = {
  /** The records read from the source, or from the topics of a sink. */
  read: number
  /** The records that a source has committed, or that a sink has stored in its target. */
  written: number
  /** The bytes of the keys and values in Kafka. */
  bytes: number
  /** The bad records that were tolerated. */
  errors: number
  deadLetters: number
}

export type Progress = {
  readonly counts: Readonly<Counts>
  /** The number of offsets in a sink's topics that are not in its target yet. */
  readonly lag: number | null
  /** What the connector is waiting for, if anything. */
  readonly waiting: string | null
  /** The progress that the plugin has reported. */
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
    | {
        readonly progress: Progress
        readonly notices: readonly Notice[]
        readonly isStarted: boolean
      }
    | { readonly line: LogLine }
  readonly result: undefined
  readonly notice: LiveSettings
}

// The types of the REST API's answers, which the commands and the console's page use too.

import type { JsonObject } from '../../../base/json/json.ts'
import type { Notice } from '../../notices/notice.ts'
import type { Config, ConfigKey, PluginDefinition } from '../plugins/definition.ts'
import type { StateData } from '../runtime/states.ts'

export interface StatusData {
  readonly name: string
  readonly connector: StateData
  readonly tasks: readonly (StateData & { readonly id: number })[]
  readonly type: string
}

export interface InfoData {
  readonly name: string
  readonly config: Config
  readonly tasks: readonly { readonly connector: string; readonly task: number }[]
  readonly type: string
}

/** What Ottla reports beyond Kafka Connect. It is apart from the status for strict clients. */
export interface ProgressData {
  /** What a source does before it streams changes, such as `connecting`. */
  readonly phase: string | null
  /** The progress of a source's snapshot, while it takes one. */
  readonly snapshot: {
    readonly table: string | null
    readonly rows: number
    readonly estimatedRows: number | null
  } | null
  /** The records that a source has written, or a sink has taken. */
  readonly records: number
  /** The number of bad records that the connector has tolerated. */
  readonly skipped: number
  /** The number of records that a sink has not stored yet. */
  readonly lag: number | null
  /** The bytes of write-ahead log that the database keeps for a source. */
  readonly lagBytes: number | null
  /** The temporary failure after which the connector is retrying, or what it waits for. */
  readonly problem: string | null
  /** The texts of the notices that the task has reported, whether they tell of harm or not. */
  readonly warnings: readonly string[]
  /** A worker of a release before 0.4.0 sends no notices. */
  readonly notices?: readonly Notice[]
  readonly restarts: number
  /** The user whose rights the connector has. It is null for one of `ottla connect`. */
  readonly owner: string | null
  /** The other users who have changed the config. The connector needs their rights too. */
  readonly editors: readonly string[]
  /** All that the task has reported. It has numbers only while the task runs. */
  readonly details: JsonObject
}

/** An entry of `GET /connectors?expand=…`. */
export interface ExpandedData {
  readonly status?: StatusData
  readonly info?: InfoData
  readonly progress?: ProgressData
}

/** A connector as the console's pages show it, without its config. */
export interface ConnectorData {
  readonly status: StatusData
  readonly progress: ProgressData
  readonly className: string
  /** The topics that a sink's config names. */
  readonly reads: readonly string[]
  readonly deadLetters: string | null
  readonly lastError: { readonly message: string; readonly time: number } | null
  readonly creator: string | null
}

export interface PluginData {
  readonly class: string
  readonly type: PluginDefinition['type']
  readonly version: string
}

export interface KeyData {
  readonly name: string
  readonly type: ConfigKey['type']
  readonly required: boolean
  readonly default_value: string | null
  readonly importance: 'HIGH' | 'MEDIUM'
  readonly documentation: string
  readonly group: string | null
  readonly order_in_group: number
  readonly width: 'NONE'
  readonly display_name: string
  readonly dependents: readonly string[]
}

export interface ValidationData {
  readonly name: string
  readonly error_count: number
  readonly groups: readonly string[]
  readonly configs: readonly {
    readonly definition: KeyData
    readonly value: {
      readonly name: string
      readonly value: string | null
      readonly recommended_values: readonly string[]
      readonly errors: readonly string[]
      readonly visible: boolean
    }
  }[]
}

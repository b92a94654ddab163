import { isObject, type JsonObject } from '../../../base/json/json.ts'
import type { Config } from '../plugins/definition.ts'

/** The `definition` of a connector's job. */
export type StoredConnector = {
  /** The config as the user wrote it, with unresolved references. */
  readonly config: Config
  readonly type: 'source' | 'sink'
  /** True if a stopped job is shown as PAUSED instead of STOPPED. Neither has a process. */
  readonly isPaused: boolean
  readonly topicsVersion: string
}

/** Reads a job's definition. A damaged config is returned as one that fails validation. */
export function storedConnector(definition: JsonObject): StoredConnector {
  const { config, type, isPaused, topicsVersion } = definition
  const entries = Object.entries(isObject(config) ? config : {})
  return {
    config: Object.fromEntries(entries.map(([key, value]) => [key, String(value)])),
    type: type === 'sink' ? 'sink' : 'source',
    isPaused: isPaused === true,
    topicsVersion: String(topicsVersion),
  }
}

import { isObject, type JsonObject } from '../../../base/json/json.ts'
import type { Config } from '../plugins/definition.ts'

/** The `definition` of a connector's job. */
export type StoredConnector = {
  /** As the user wrote it, with its references. */
  readonly config: Config
  readonly type: 'source' | 'sink'
  /** Tells PAUSED from STOPPED. Neither has a process. */
  readonly isPaused: boolean
  readonly topicsVersion: string
}

/** A config that is damaged comes out as one that fails validation. */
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

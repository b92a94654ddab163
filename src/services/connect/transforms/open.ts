import type { Logger } from '../../../env/env.ts'
import { ConnectError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import {
  EVENT_ROUTER,
  EXTRACT_NEW_RECORD_STATE,
  REGEX_ROUTER,
  REGEX_ROUTER_KEYS,
} from './definitions.ts'
import { eventRouter } from './event-router.ts'
import { extractNewRecordState } from './extract-new-record-state.ts'
import { renaming } from './renaming.ts'

/** Takes the full name of the class, and its own keys with their defaults. */
export function openTransform(className: string, config: Config, logger: Logger): Transform {
  if (className === EXTRACT_NEW_RECORD_STATE) return extractNewRecordState(config)
  if (className === EVENT_ROUTER) return eventRouter(config, logger)
  if (className !== REGEX_ROUTER) throw new ConnectError(`there is no transform ${className}`)
  const rename = renaming(config, REGEX_ROUTER_KEYS)
  return (record) => ({ ...record, topic: rename(record.topic) })
}

import type { Script } from '../../script/script.ts'
import { Options } from './options.ts'

/** What the SET statements of a script say. They apply to all of it. */
export interface Settings {
  readonly name: string | undefined
  /** For tables without their own. 0 for none. */
  readonly idleMs: number
  readonly lateTopic: string | undefined
  readonly unreadableTopic: string | undefined
  readonly maxFutureMs: number
  readonly failsOnDataLoss: boolean
}

const MAX_FUTURE_MS = 86_400_000
/** They tune Flink's cluster, and change no result. */
const OF_FLINK =
  /^(parallelism|execution|pipeline|table|state|restart-strategy|sql-client|taskmanager|jobmanager|rest|metrics|env)\./

export function settingsOf({ sql, settings }: Script): Settings {
  const options = new Options(sql, settings)
  options.oneOf('execution.runtime-mode', 'streaming')
  const found = {
    name: options.find('pipeline.name')?.value,
    idleMs: options.duration('table.exec.source.idle-timeout') ?? 0,
    lateTopic: options.topic('ottla.late.topic'),
    unreadableTopic: options.topic('ottla.unreadable.topic'),
    maxFutureMs: options.duration('ottla.max-future') ?? MAX_FUTURE_MS,
    failsOnDataLoss: options.flag('ottla.fail-on-data-loss') ?? true,
  }
  options.refuseOthers('setting', OF_FLINK)
  return found
}

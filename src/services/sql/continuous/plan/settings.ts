import type { Script } from '../../script/script.ts'
import { Options } from './options.ts'

/** The values of a script's SET statements, which apply to the whole script. */
export interface Settings {
  readonly name: string | undefined
  /** The idle timeout of tables without their own. With 0, no partition ever counts as idle. */
  readonly idleMs: number
  readonly lateTopic: string | undefined
  readonly unreadableTopic: string | undefined
  readonly maxFutureMs: number
  readonly maxAheadMs: number
  /** What expires by the time to live, if the script says so. */
  readonly ttlScope: 'entry' | 'key' | undefined
  readonly failsOnDataLoss: boolean
}

export const MAX_FUTURE_MS = 86_400_000
/** Azure Stream Analytics tolerates early events by as much. */
const MAX_AHEAD_MS = 300_000
/** These settings are ignored, because they tune Flink's cluster and change no result. */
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
    maxAheadMs: options.duration('ottla.max-ahead') ?? MAX_AHEAD_MS,
    ttlScope: options.oneOf('ottla.state.ttl.scope', 'entry', 'key'),
    failsOnDataLoss: options.flag('ottla.fail-on-data-loss') ?? true,
  }
  options.refuseOthers('setting', OF_FLINK)
  return found
}

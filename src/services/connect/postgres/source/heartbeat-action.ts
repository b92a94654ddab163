import { errorText } from '../../../../base/error-text.ts'
import { pause } from '../../../../env/pause.ts'
import { sqlStateOf } from '../failures.ts'
import type { SourceContext } from './context.ts'
import { adviceOf } from './remedies.ts'

const KEY = 'heartbeat.action.query'

/** Runs `heartbeat.action.query` on a connection of its own, so that no change waits for it. */
export async function runHeartbeatAction({
  settings,
  sessions,
  clock,
  warn,
}: SourceContext): Promise<void> {
  const { heartbeatQuery, heartbeatMs } = settings
  if (heartbeatQuery === '' || heartbeatMs === 0) return
  const ofRole = { search_path: undefined, row_security: undefined, TimeZone: undefined }
  const connection = await sessions.open({ settings: { lock_timeout: '60s', ...ofRole } })
  let hasFailed = false
  for (;;) {
    try {
      await connection.query(heartbeatQuery)
    } catch (error) {
      if (sqlStateOf(error) === undefined) throw error
      if (!hasFailed) warn(adviceOf(KEY, `${KEY} has failed. ${errorText(error)}`))
      hasFailed = true
      await connection.end('rollback')
    }
    await pause(clock, heartbeatMs)
  }
}

/** The sink's connection. It is pipelined: statements are sent without waiting for answers. */
import { RetriableError } from '../../errors.ts'
import type { TaskContext } from '../../plugins/task.ts'
import { type Connection, connect } from '../connection.ts'
import { loginOf } from './jdbc-url.ts'
import { keyNamesOf } from './options.ts'

const SETTINGS = {
  default_transaction_isolation: 'read committed',
  // A worker that hangs gives up its locks, also if its successor may not end its session.
  idle_in_transaction_session_timeout: '30s',
  // With this timeout the status says why nothing moves, and no query queues behind an ALTER.
  lock_timeout: '10s',
  jit: 'off',
}

export function openSession(context: TaskContext): Promise<Connection> {
  const { server, settings } = loginOf(context.config, keyNamesOf(context.config).user)
  const kind = { isPipelined: true, tellsOfWork: true }
  return connect(context, server, { ...kind, settings: { ...SETTINGS, ...settings } })
}

export async function inTransaction<Result>(
  connection: Connection,
  work: () => Promise<Result>,
): Promise<Result> {
  await connection.begin()
  let result: Result
  try {
    result = await work()
  } catch (error) {
    await connection.end('rollback')
    throw error
  }
  const { command } = await connection.end('commit')
  if (command !== 'COMMIT') throw new RetriableError('PostgreSQL has rolled the transaction back')
  return result
}

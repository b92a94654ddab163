import { createHash } from 'node:crypto'
import { pause } from '../../../../env/pause.ts'
import { RetriableError } from '../../errors.ts'
import type { TaskContext } from '../../plugins/task.ts'
import { type Connection, type ConnectionOptions, connect } from '../connection.ts'
import type { Server } from '../server.ts'
import type { Settings } from './settings.ts'

const SETTINGS = {
  // There are no timeouts, because a snapshot takes as long as Kafka needs for its rows.
  statement_timeout: '0',
  lock_timeout: '0',
  transaction_timeout: '0',
  idle_in_transaction_session_timeout: '0',
  wal_sender_timeout: '60s',
  // With row security off, a policy causes an error instead of a snapshot without some rows.
  row_security: 'off',
  // Whoever may create functions in `public` must not be able to replace those of our queries.
  search_path: 'pg_catalog, pg_temp',
  synchronize_seqscans: 'off',
  jit: 'off',
}

const FORMER_SESSIONS = `
  select pg_terminate_backend(pid) from pg_stat_activity
  where application_name = current_setting('application_name') and pid <> pg_backend_pid()
    and usename = session_user and datname = current_database()`

const RETRY_MS = 20
const MAX_RETRIES = 250

/** The connections of one task. They outlive the task's signal, until `close` or `destroy`. */
export class Sessions {
  readonly #context: TaskContext
  readonly #settings: Settings
  readonly #ending = new AbortController()
  readonly #open = new Set<Connection>()
  /** Of several hosts, all connections go to the one that the first has chosen. */
  #server: Server

  constructor(context: TaskContext, settings: Settings) {
    this.#context = context
    this.#settings = settings
    this.#server = settings.server
  }

  async open({ settings, ...kind }: ConnectionOptions = {}): Promise<Connection> {
    const { name, clusterId, clock, openStore } = this.#context
    const { slot, server: candidates } = this.#settings
    // The server keeps 63 characters of the name, so a hash tells this connector's sessions apart.
    const hash = createHash('sha256')
      .update(`${clusterId} ${slot} ${name}`)
      .digest('hex')
      .slice(0, 12)
    const context = {
      name: `${name.slice(0, 44)} ${hash}`,
      clock,
      signal: this.#ending.signal,
      refuseAddress: (host: string, address: string) => this.#context.refuseAddress(host, address),
      openStore,
      heldUp: (reason: string | null) => this.#context.heldUp?.(reason),
    }
    const options = {
      ...kind,
      candidates,
      needsOneCluster: true,
      settings: { ...SETTINGS, ...settings },
    }
    const connection = await connect(context, this.#server, options)
    this.#server = connection.server
    this.#open.add(connection)
    connection.client.once('end', () => this.#open.delete(connection))
    return connection
  }

  /** Ends this connector's other sessions. A worker that hangs would keep its slot otherwise. */
  async endOthers(connection: Connection): Promise<void> {
    // The loop repeats, as a session that is blocked in a write needs a second signal.
    for (let round = 0; round < MAX_RETRIES; round++) {
      if ((await connection.query(FORMER_SESSIONS)).length === 0) return
      await pause(this.#context.clock, RETRY_MS)
    }
    throw new RetriableError('Earlier sessions of this connector in PostgreSQL have not ended yet')
  }

  /** Cuts all connections, so that whatever waits for one of them rejects. */
  readonly destroy = (): void => this.#ending.abort()

  async close(): Promise<void> {
    await Promise.all([...this.#open].map((connection) => connection.close()))
    this.destroy()
  }
}

import pg from 'pg'
import { countWithNoun } from '../../../base/plural.ts'
import { SerialQueue } from '../../../base/serial-queue.ts'
import { NetworkError } from '../../../env/env.ts'
import { driverSocket } from '../../../env/node/driver-socket.ts'
import { ConnectError, RetriableError } from '../errors.ts'
import type { TaskContext } from '../plugins/task.ts'
import { requireChannelBinding } from './channel-binding.ts'
import { explainError, NO_TLS, sqlStateOf } from './failures.ts'
import type { Server } from './server.ts'
import { type Finding, SilenceWatch } from './silence-watch.ts'
import { type TlsOptions, tlsOptionsOf } from './tls-options.ts'

export type ConnectionContext = Pick<
  TaskContext,
  'name' | 'clock' | 'signal' | 'refuseAddress' | 'openStore' | 'heldUp'
>

export interface ConnectionOptions {
  /** True opens a session for logical replication, whose queries take no parameters. */
  readonly isReplication?: boolean
  /** True sends queries without waiting for earlier answers. COPY is then not possible. */
  readonly isPipelined?: boolean
  readonly settings?: ServerSettings
  /** True gives a notice while a statement takes long on a live server. */
  readonly tellsOfWork?: boolean
}

interface LoginOptions extends ConnectionOptions {
  /** Set for a connection that only looks for a silent session, at that session's address. */
  readonly probe?: { readonly address: string; readonly sockets: Socket[] }
}

/** Settings of PostgreSQL. Those that are undefined, or unknown to the server, are left out. */
type ServerSettings = Readonly<Record<string, string | undefined>>

/** Every value is in the text form of the server. */
export type TextRow = Readonly<Record<string, string | null>>

const LOGIN_SECONDS = 30
/** The time for the first byte from one of several hosts, and for a whole probe. */
const ANSWER_SECONDS = 10
const GOODBYE_TIMEOUT_MS = 1_000

/** These settings fix the text of values, whatever the server, database or role has set. */
const SESSION = {
  DateStyle: 'ISO, MDY',
  TimeZone: 'UTC',
  IntervalStyle: 'iso_8601',
  bytea_output: 'hex',
  extra_float_digits: '3',
  standard_conforming_strings: 'on',
  idle_session_timeout: '0',
  // Keepalives let the server end the session of a machine that has vanished, and free its locks.
  tcp_keepalives_idle: '30',
  tcp_keepalives_interval: '10',
  tcp_keepalives_count: '3',
}

type Socket = Awaited<ReturnType<typeof driverSocket>>

const OWN_NAME = `select pg_catalog.current_setting('application_name') as name`
const AS_TEXT = { getTypeParser: () => (text: string) => text }

/**
 * A session with PostgreSQL, which ends with the task's `signal` and throws `ConnectError`. A
 * pooler may give each transaction another session, which other clients get next. So behind one,
 * every statement runs in a transaction, and the settings end with it.
 */
export class Connection {
  /** The driver's client, for COPY and replication. Pass its errors through `explain`. */
  readonly client: Client
  readonly server: Server
  readonly #context: ConnectionContext
  /** The error that has ended the session. The errors of later queries do not name that cause. */
  #failure: unknown
  /** Behind a pooler, the query that gives a transaction its settings. */
  #localSettings: string | undefined
  #isInTransaction = false
  /** The statements that each get a transaction of their own. */
  readonly #turns = new SerialQueue()
  /** Undefined during the login, which has a deadline. */
  #watch: SilenceWatch | undefined

  constructor(context: ConnectionContext, server: Server, client: Client) {
    this.client = client
    this.server = server
    this.#context = context
    client.on('error', (error) => {
      this.#failure ??= error
    })
    context.signal.addEventListener('abort', this.destroy)
    client.once('end', () => context.signal.removeEventListener('abort', this.destroy))
  }

  get isPooled(): boolean {
    return this.#localSettings !== undefined
  }

  get socket(): Socket {
    // The driver's types have a plain stream here, which is ours or its wrapper for TLS.
    return this.client.connection.stream as Socket
  }

  /** Makes the settings apply to all later statements, and to no other client. */
  async configure(settings: ServerSettings, options: ConnectionOptions): Promise<void> {
    // No pooler shares a session for replication. This fails if it has opened an ordinary one.
    if (options.isReplication) await this.query('IDENTIFY_SYSTEM')
    // A pooler makes up the process id that it tells a client at the login.
    const [session] = await this.query('select pg_catalog.pg_backend_pid() as pid')
    const pid = Number(session?.['pid'])
    if (!options.isReplication && pid !== this.client.processID)
      this.#localSettings = settingsQuery(settings, true)
    // Behind a pooler this tries the settings, so that a refusal comes before any change.
    const [own] = await this.query(this.isPooled ? OWN_NAME : settingsQuery(settings, false))
    const name = pg.escapeLiteral(own?.['name'] ?? '')
    const byName = `application_name = ${name} and backend_type = 'client backend'`
    const condition = this.isPooled ? byName : `pid = ${pid}`
    const { server, socket } = this
    const { remoteAddress: address = server.host } = socket
    this.#watch = new SilenceWatch({
      clock: this.#context.clock,
      name: `PostgreSQL at ${server.host}:${server.port}`,
      socketTimeoutSeconds: server.timeouts?.socket,
      tellsOfWork: options.tellsOfWork ?? false,
      traffic: () => socket,
      probe: () => findSession(this.#context, server, address, condition),
      heldUp: (reason) => this.#context.heldUp?.(reason),
      cut: (reason) => socket.destroy(new Error(reason)),
    })
  }

  /** Runs `ask`, which waits for the server. If that is dead, the connection is cut. */
  watched<Result>(ask: () => Promise<Result>): Promise<Result> {
    return this.#watch ? this.#watch.during(ask) : ask()
  }

  /** Begins a transaction. `modes` may end with a statement that must come before any query. */
  async begin(modes = 'isolation level read committed'): Promise<void> {
    await this.#begin(modes)
    this.#isInTransaction = true
  }

  /** Ends the transaction. The result's `command` says how it has really ended. */
  end(command: 'commit' | 'rollback'): Promise<pg.QueryResult> {
    this.#isInTransaction = false
    return this.#send({ text: command })
  }

  /** Returns the rows of one statement. Transactions need `begin` and `end`. */
  async query<Row = TextRow>(text: string, values: readonly unknown[] = []): Promise<Row[]> {
    const { rows } = await this.run({ text, values: [...values] })
    return rows ?? []
  }

  /** Runs a query and returns the driver's whole result, which has the count of rows. */
  run(query: pg.QueryConfig): Promise<pg.QueryResult> {
    if (!this.isPooled || this.#isInTransaction) return this.#send(query)
    return this.#turns.run(async () => {
      await this.#begin('isolation level read committed')
      const answer = await this.#send(query).catch(this.#rollBack)
      await this.#send({ text: 'commit' })
      return answer
    })
  }

  explain(error: unknown): ConnectError {
    return error instanceof ConnectError ? error : explainError(this.#failure ?? error, this.server)
  }

  /** Ends the session. It never rejects, and does not wait for a server that hangs. */
  async close(): Promise<void> {
    const timer = this.#context.clock.after(GOODBYE_TIMEOUT_MS, this.destroy)
    await Promise.allSettled([this.client.end()])
    timer.cancel()
  }

  /** Cuts the connection, so that queries in progress reject with `RetriableError`. */
  readonly destroy = (): void => {
    this.socket.destroy()
  }

  #begin(modes: string): Promise<unknown> {
    const text = `begin ${modes}; ${this.#localSettings ?? ''}`
    return this.#send({ text }).catch(this.#rollBack)
  }

  readonly #rollBack = async (error: unknown): Promise<never> => {
    await Promise.allSettled([this.#send({ text: 'rollback' })])
    throw error
  }

  async #send(query: pg.QueryConfig): Promise<pg.QueryResult> {
    try {
      return await this.watched(() => this.client.query(query))
    } catch (error) {
      throw this.explain(error)
    }
  }
}

/** Of several hosts, it takes the first primary. The connection's `server` has only that one. */
export async function connect(
  context: ConnectionContext,
  server: Server,
  options: ConnectionOptions = {},
): Promise<Connection> {
  if (server.otherHosts.length === 0) return connectToHost(context, server, options)
  const reasons: string[] = []
  const timeouts = { connect: ANSWER_SECONDS, ...server.timeouts }
  for (const { host, port } of [server, ...server.otherHosts]) {
    let connection: Connection | undefined
    try {
      const one = { ...server, host, port, otherHosts: [], timeouts }
      connection = await connectToHost(context, one, options)
      const [row] = await connection.query('select pg_catalog.pg_is_in_recovery() as standby')
      if (row?.['standby'] === 'f') return connection
      reasons.push(`PostgreSQL at ${host}:${port} is a standby`)
      await connection.close()
    } catch (error) {
      connection?.destroy()
      if (!(error instanceof RetriableError)) throw error
      reasons.push(error.message)
    }
  }
  throw new RetriableError(`No host of ${server.keys.host} is a primary. ${reasons.join('. ')}`)
}

/** Asks over a new connection what the sessions do that meet this SQL `condition`. */
async function findSession(
  context: ConnectionContext,
  server: Server,
  address: string,
  condition: string,
): Promise<Finding> {
  const ending = new AbortController()
  const timer = context.clock.after(ANSWER_SECONDS * 1_000, () => ending.abort())
  const probe = { address, sockets: [] as Socket[] }
  // Even a pooler without a free connection answers a request for TLS at once.
  const isPlain = server.sslMode === 'disable' || server.sslMode === 'allow'
  const files = { rootCertificate: undefined, certificate: undefined, key: undefined }
  const asked: Server = { ...server, timeouts: {}, ...(isPlain && { sslMode: 'prefer', ...files }) }
  let connection: Connection | undefined
  try {
    connection = await connectToHost({ ...context, signal: ending.signal }, asked, { probe })
    const rows = await connection.query(`select wait_event from pg_catalog.pg_stat_activity
      where ${condition} and pid <> pg_catalog.pg_backend_pid()`)
    if (rows.length === 0) return 'gone'
    const isIdle = rows.every((row) => /^Client(Read|Write)$/.test(row['wait_event'] ?? ''))
    return isIdle ? 'idle' : 'working'
  } catch {
    return probe.sockets[0]?.bytesRead === 0 ? 'no answer' : 'unknown'
  } finally {
    timer.cancel()
    await connection?.close()
  }
}

async function connectToHost(
  context: ConnectionContext,
  server: Server,
  options: LoginOptions,
): Promise<Connection> {
  const { sslMode } = server
  const tls = sslMode === 'disable' ? false : await tlsOptionsOf(context, server)
  const attempt = (ssl: TlsOptions | false) => logIn(context, server, options, ssl)
  try {
    return await attempt(sslMode === 'allow' ? false : tls)
  } catch (error) {
    if (!(sslMode === 'allow' || sslMode === 'prefer') || !refusesThatWay(error)) throw error
    return attempt(sslMode === 'allow' ? tls : false).catch((second: unknown) => {
      throw lacksTls(second) ? error : second
    })
  }
}

function lacksTls(error: unknown): boolean {
  return error instanceof Error && error.cause instanceof Error && error.cause.message === NO_TLS
}

/** True if the other choice of TLS may work, as pg_hba.conf can allow only one of the two. */
function refusesThatWay(error: unknown): boolean {
  return lacksTls(error) || sqlStateOf(error) === '28000'
}

async function logIn(
  context: ConnectionContext,
  server: Server,
  options: LoginOptions,
  ssl: TlsOptions | false,
): Promise<Connection> {
  const { isReplication = false, isPipelined = false, settings, probe } = options
  const socket = await socketFor(context, server, probe?.address)
  probe?.sockets.push(socket)
  if (context.signal.aborted) throw new RetriableError('The task is ending')
  const startup = {
    user: server.user,
    database: server.database,
    ...(isReplication ? { replication: 'database' } : {}),
  }
  const client = new Client(startup, {
    stream: () => socket,
    host: server.host,
    port: server.port,
    user: server.user,
    // The password is a function, because `pg` would otherwise read PGPASSWORD and ~/.pgpass.
    password: () => {
      if (server.password) return server.password
      throw new ConnectError(`PostgreSQL asks for a password. Set ${server.keys.password}.`)
    },
    ssl,
    sslnegotiation: 'postgres',
    enableChannelBinding: ssl !== false && server.channelBinding !== 'disable',
    client_encoding: 'utf8',
    types: AS_TEXT,
    pipeline: isPipelined,
    keepAlive: true,
    keepAliveInitialDelayMillis: 10_000,
  })
  if (server.channelBinding === 'require') requireChannelBinding(client, server.keys.host)
  const connection = new Connection(context, server, client)
  const limit = (seconds: number, isLate: () => boolean) =>
    context.clock.after(seconds * 1_000, () => {
      if (isLate()) socket.destroy(new Error(`no answer in ${countWithNoun(seconds, 'second')}`))
    })
  const { connect: first, login = Math.max(first ?? 0, LOGIN_SECONDS) } = server.timeouts ?? {}
  const timers = [limit(first ?? login, () => socket.bytesRead === 0), limit(login, () => true)]
  try {
    await client.connect()
    if (probe) return connection
    // As a parameter of the login, the name would stay on the idle sessions of a pooler.
    const application_name = `ottla ${context.name}`.replace(/[^ -~]/g, '?')
    await connection.configure({ application_name, ...SESSION, ...settings }, options)
    return connection
  } catch (error) {
    const failure = connection.explain(error)
    connection.destroy()
    throw failure
  } finally {
    for (const timer of timers) timer.cancel()
  }
}

async function socketFor(context: ConnectionContext, server: Server, dialled = server.host) {
  const { host, keys } = server
  if (host === '' || host.startsWith('/')) throw new ConnectError(`${keys.host} must name a host`)
  try {
    return await driverSocket(dialled, (address) => context.refuseAddress(host, address))
  } catch (error) {
    if (error instanceof NetworkError && error.code === 'EACCES') {
      throw new ConnectError(`${keys.host}: ${error.message}`)
    }
    throw explainError(error, server)
  }
}

function settingsQuery(settings: ServerSettings, isLocal: boolean): string {
  const rows = Object.entries(settings).flatMap(([name, value]) =>
    value === undefined ? [] : `(${pg.escapeLiteral(name)}, ${pg.escapeLiteral(value)})`,
  )
  return `select pg_catalog.set_config(name, value, ${isLocal})
    from (values ${rows.join(', ')}) as wanted (name, value)
    where pg_catalog.current_setting(name, true) is not null`
}

/** A client that sends only the given startup parameters. `pg` would add PGOPTIONS and others. */
class Client extends pg.Client {
  /** The process id that the other side has told at the login. */
  declare readonly processID: number | null
  readonly #startup: Readonly<Record<string, string>>

  constructor(startup: Readonly<Record<string, string>>, config: pg.ClientConfig) {
    super(config)
    this.#startup = startup
  }

  getStartupConf(): Readonly<Record<string, string>> {
    return this.#startup
  }
}

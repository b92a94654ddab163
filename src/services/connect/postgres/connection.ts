import pg from 'pg'
import { countWithNoun } from '../../../base/plural.ts'
import { SerialQueue } from '../../../base/serial-queue.ts'
import { NetworkError } from '../../../env/env.ts'
import { driverSocket } from '../../../env/node/net/driver-socket.ts'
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
  /** Where a new task would look for the primary, if `server` has only one of these hosts. */
  readonly candidates?: Server
  /** True if no load balancer can spread the work over clusters, as that of a slot. */
  readonly needsOneCluster?: boolean
}

interface LoginOptions extends ConnectionOptions {
  /** True for a connection that only looks for a silent session. */
  readonly isProbe?: boolean
  /** True gives up early, since another host may be the primary. */
  readonly isFirstRound?: boolean
}

/** How a probe finds a session. */
interface Session extends ConnectionOptions {
  readonly server: Server
  readonly cluster: Cluster | undefined
  /** SQL for its rows in `pg_stat_activity`. */
  readonly condition: string
}

/** A primary and its standbys have the same `id`, which a restore keeps too. */
type Cluster = { readonly id: string; readonly standby: 't' | 'f' }

/** Settings of PostgreSQL. Those that are undefined, or unknown to the server, are left out. */
type ServerSettings = Readonly<Record<string, string | undefined>>

/** Every value is in the text form of the server. */
export type TextRow = Readonly<Record<string, string | null>>

const LOGIN_SECONDS = 30
/** The time for the first byte from one of several hosts, and for a probe of one host. */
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
const CLUSTER = `select system_identifier as id, pg_catalog.pg_is_in_recovery() as standby
  from pg_catalog.pg_control_system()`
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
  /** True once `close` has been called. */
  isClosed = false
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
    // After SET ROLE, the type of the login's own sessions is hidden.
    const byName = `application_name = ${name} and backend_type is distinct from 'walsender'`
    const condition = this.isPooled ? byName : `pid = ${pid} and usename = session_user`
    const cluster = await clusterOf(this)
    const { server, socket } = this
    this.#watch = new SilenceWatch({
      clock: this.#context.clock,
      name: `PostgreSQL at ${server.host}:${server.port}`,
      socketTimeoutSeconds: server.timeouts?.socket,
      tellsOfWork: options.tellsOfWork ?? false,
      traffic: () => socket,
      probe: () => findSession(this.#context, { server, cluster, condition, ...options }),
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
    this.isClosed = true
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

/**
 * Of several hosts, it takes the first primary. The connection's `server` has only that one. A slow
 * host is passed over in the first round, and gets its full time in the second.
 */
export async function connect(
  context: ConnectionContext,
  server: Server,
  options: ConnectionOptions = {},
): Promise<Connection> {
  if (server.otherHosts.length === 0) return connectToHost(context, server, options)
  const reasons: string[] = []
  for (const isFirstRound of [true, false]) {
    reasons.length = 0
    for (const one of hostsOf(server)) {
      let connection: Connection | undefined
      try {
        connection = await connectToHost(context, one, {
          ...options,
          candidates: server,
          isFirstRound,
        })
        const [row] = await connection.query('select pg_catalog.pg_is_in_recovery() as standby')
        if (row?.['standby'] === 'f') return connection
        reasons.push(`PostgreSQL at ${one.host}:${one.port} is a standby`)
        await connection.close()
      } catch (error) {
        connection?.destroy()
        if (!(error instanceof RetriableError)) throw error
        reasons.push(error.message)
      }
    }
  }
  throw new RetriableError(`No host of ${server.keys.host} is a primary. ${reasons.join('. ')}`)
}

function hostsOf(server: Server): Server[] {
  const hosts = [server, ...server.otherHosts]
  return hosts.map(({ host, port }) => ({ ...server, host, port, otherHosts: [] }))
}

/** Resolves to undefined if the server does not tell, as when the role may not ask. */
async function clusterOf(connection: Connection): Promise<Cluster | undefined> {
  const none = (error: unknown) => (error instanceof RetriableError ? Promise.reject(error) : [])
  return (await connection.query<Cluster>(CLUSTER).catch(none))[0]
}

/** Asks the session's own host what the session does, and then the others, until one can tell. */
async function findSession(context: ConnectionContext, session: Session): Promise<Finding> {
  const { candidates = session.server } = session
  const { host, port, timeouts } = session.server
  const others = hostsOf(candidates).filter((each) => each.host !== host || each.port !== port)
  const limits = others.length > 0 ? [timeouts?.connect, timeouts?.socket] : []
  const seconds = Math.min(ANSWER_SECONDS, ...limits.map((limit) => limit ?? Infinity))
  let finding = await findSessionAt(context, session, session.server, seconds)
  for (const server of others)
    if (finding === 'unknown') finding = await findSessionAt(context, session, server)
  return finding
}

async function findSessionAt(
  context: ConnectionContext,
  session: Session,
  server: Server,
  seconds = ANSWER_SECONDS,
): Promise<Finding> {
  const ending = new AbortController()
  const timer = context.clock.after(seconds * 1_000, () => ending.abort())
  let connection: Connection | undefined
  try {
    connection = await connectToHost({ ...context, signal: ending.signal }, server, {
      isProbe: true,
    })
    const rows = await connection.query(`select wait_event from pg_catalog.pg_stat_activity
      where ${session.condition} and pid <> pg_catalog.pg_backend_pid()`)
    const isIdle = rows.every((row) => /^Client(Read|Write)$/.test(row['wait_event'] ?? ''))
    if (rows.length > 0) return isIdle ? 'idle' : 'working'
    // A load balancer may have led the probe to a standby, or to another cluster.
    const found = await clusterOf(connection)
    const isSuitable = found?.standby === 'f' || (found && session.cluster?.standby === 't')
    const isSuccessor =
      session.needsOneCluster || server !== session.server || found?.id === session.cluster?.id
    return isSuitable && isSuccessor ? 'gone' : 'unknown'
  } catch {
    return 'unknown'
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
  const { isReplication = false, isPipelined = false, settings, isProbe, isFirstRound } = options
  const socket = await socketFor(context, server)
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
  const { connect: first = ANSWER_SECONDS, login = Infinity } = server.timeouts ?? {}
  const longest = Math.max(LOGIN_SECONDS, first, server.timeouts?.login ?? 0)
  const timers = isFirstRound
    ? [limit(first, () => socket.bytesRead === 0), limit(Math.min(login, longest), () => true)]
    : [limit(longest, () => true)]
  try {
    await client.connect()
    if (isProbe) return connection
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

async function socketFor(context: ConnectionContext, server: Server) {
  const { host, keys } = server
  if (host === '' || host.startsWith('/')) throw new ConnectError(`${keys.host} must name a host`)
  try {
    return await driverSocket(host, (address) => context.refuseAddress(host, address))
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

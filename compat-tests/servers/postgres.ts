import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  chownSync,
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import pg from 'pg'
import { download } from '../runner/download.ts'
import { requireProgram, ToolchainMissing, toolsFolder } from '../runner/toolchains.ts'
import { freePort } from './readiness.ts'
import { until } from './until.ts'

export const postgresVersion = '18.6'
const HOST = '127.0.0.1'
const NOBODY = 65_534
const isRoot = userInfo().uid === 0
/** PostgreSQL does not run as root. */
const account = isRoot ? { uid: NOBODY, gid: NOBODY } : {}

/** Installs PostgreSQL, and returns the path of one of its programs, such as `pgbench`. */
export function postgresProgram(name: string): string {
  // Installed in place, since it knows the path of its time zones, and where nobody can read it.
  const folder = join(isRoot ? tmpdir() : toolsFolder, `ottla-postgresql-${postgresVersion}`)
  const complete = join(folder, 'complete')
  if (!existsSync(complete)) {
    rmSync(folder, { recursive: true, force: true })
    const source = ['--override-channels', '--channel=conda-forge', `postgresql=${postgresVersion}`]
    const create = ['create', '--quiet', '--yes', `--prefix=${folder}`]
    try {
      download(requireProgram('micromamba'), [...create, ...source], tmpdir())
    } catch (error) {
      throw new ToolchainMissing(`PostgreSQL cannot be installed: ${error}`)
    }
    writeFileSync(complete, '')
  }
  return join(folder, 'bin', name)
}

/** A server on loopback with logical decoding, whose superuser logs in with a password. */
export class Postgres {
  readonly host = HOST
  readonly port: number
  /** The port that connectors get, which may be that of a pooler. */
  connectorPort: number
  readonly user = 'postgres'
  readonly password = 'test-password'
  readonly settings: Readonly<Record<string, string>>
  readonly #folder = mkdtempSync(join(tmpdir(), 'postgres-'))
  #child: ChildProcess | undefined

  constructor(port: number, settings: Readonly<Record<string, string>>) {
    this.port = port
    this.connectorPort = port
    this.settings = settings
    if (isRoot) chownSync(this.#folder, NOBODY, NOBODY)
    process.once('exit', this.#remove)
  }

  /** That of the server's first process, or 0 before its start. */
  get pid(): number {
    return this.#child?.pid ?? 0
  }

  async initialize(): Promise<void> {
    writeFileSync(join(this.#folder, 'password'), this.password)
    const login = ['--auth=scram-sha-256', `--username=${this.user}`, '--pwfile=password']
    const others = ['--pgdata=data', '--encoding=UTF8', '--no-locale', '--no-sync']
    await promisify(execFile)(postgresProgram('initdb'), [...login, ...others], {
      cwd: this.#folder,
      ...account,
    })
  }

  /** Takes the place of `initialize` for a standby, which streams from a new slot. */
  async copyFrom(primary: Postgres, slot: string): Promise<void> {
    const standby = ['--write-recovery-conf', '--create-slot', `--slot=${slot}`]
    const others = ['--pgdata=data', '--dbname=dbname=postgres', '--checkpoint=fast', '--no-sync']
    await promisify(execFile)(postgresProgram('pg_basebackup'), [...standby, ...others], {
      cwd: this.#folder,
      env: primary.variables(),
      ...account,
    })
  }

  /** Changes a setting while it runs. */
  async set(name: string, value: string): Promise<void> {
    await this.query(`alter system set ${name} = '${value}'`)
    await this.query('select pg_reload_conf()')
    const isSet = `select where current_setting('${name}') = '${value}'`
    await until(`${name} is set`, async () => (await this.query(isSet))[0])
  }

  async start(changes: Readonly<Record<string, string>> = {}): Promise<void> {
    const settings = Object.entries({
      listen_addresses: HOST,
      port: this.port,
      unix_socket_directories: '',
      wal_level: 'logical',
      max_replication_slots: 50,
      max_wal_senders: 50,
      ...this.settings,
      ...changes,
    }).flatMap(([key, value]) => ['-c', `${key}=${value}`])
    const output = openSync(join(this.#folder, 'postgres.log'), 'a')
    const child = spawn(postgresProgram('postgres'), ['-D', 'data', ...settings], {
      cwd: this.#folder,
      stdio: ['ignore', output, output],
      ...account,
    })
    closeSync(output)
    this.#child = child
    await until('PostgreSQL accepts connections', async () => {
      if (child.exitCode !== null) throw new Error(`PostgreSQL has ended:\n${this.log()}`)
      const [{ status }] = await Promise.allSettled([this.query('select 1')])
      return status === 'fulfilled'
    })
  }

  /** SIGINT is a fast shutdown. After SIGQUIT it recovers as from a crash. */
  async stop(signal: 'SIGINT' | 'SIGQUIT' = 'SIGINT'): Promise<void> {
    if (this.#child?.kill(signal)) await once(this.#child, 'exit')
  }

  /** Copies its volume, slots included. Resolves to a function that takes it back to the copy. */
  async snapshot(): Promise<() => Promise<void>> {
    const [data, copy] = [join(this.#folder, 'data'), join(this.#folder, 'snapshot')]
    await this.stop()
    await promisify(execFile)('cp', ['-a', data, copy])
    await this.start()
    return async () => {
      await this.stop('SIGQUIT')
      rmSync(data, { recursive: true })
      renameSync(copy, data)
      await this.start()
    }
  }

  /** The variables with which `psql` and `pgbench` reach it. */
  variables(database = 'postgres'): Record<string, string> {
    const login = { PGUSER: this.user, PGPASSWORD: this.password }
    return { PGHOST: HOST, PGPORT: `${this.port}`, PGDATABASE: database, ...login }
  }

  /** The caller ends it. */
  async connect(database = 'postgres'): Promise<pg.Client> {
    const { host, port, user, password } = this
    const client = new pg.Client({ host, port, user, password, database })
    // A query in progress gets the error too.
    client.on('error', () => undefined)
    await client.connect()
    return client
  }

  /** Runs one statement on a connection of its own. */
  async query<Row extends pg.QueryResultRow>(
    text: string,
    { database = 'postgres', values = [] as unknown[] } = {},
  ): Promise<Row[]> {
    const client = await this.connect(database)
    try {
      return (await client.query<Row>(text, values)).rows
    } finally {
      await client.end()
    }
  }

  log(): string {
    const lines = readFileSync(join(this.#folder, 'postgres.log'), 'utf8').split('\n')
    return lines.slice(-30).join('\n')
  }

  async dispose(): Promise<void> {
    await this.stop('SIGQUIT')
    process.off('exit', this.#remove)
    this.#remove()
  }

  readonly #remove = (): void => {
    this.#child?.kill('SIGQUIT')
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 })
  }
}

export async function startPostgres(
  settings: Readonly<Record<string, string>> = {},
): Promise<Postgres> {
  const server = new Postgres(await freePort(), settings)
  try {
    await server.initialize()
    await server.start()
    return server
  } catch (error) {
    await server.dispose()
    throw error
  }
}

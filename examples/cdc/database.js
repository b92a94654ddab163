// The PostgreSQL of DATABASE_URL, or one that is started for this run and removed after it.
import { execFileSync, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { chownSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import pg from 'pg'

const NEEDS = `This example needs PostgreSQL. Either
- put its programs initdb and postgres on the PATH (Debian has them in /usr/lib/postgresql/*/bin), or
- set DATABASE_URL=postgres://USER:PASSWORD@HOST:PORT/DATABASE, for a server with wal_level=logical
  and a user that may replicate and create a schema.`

/** Resolves to its URL, a client, and a function that ends both. */
export async function openDatabase() {
  const given = process.env.DATABASE_URL
  if (!given) return startServer()
  if (!/^postgres(ql)?:\/\/.+@.+\/./.test(given) || !URL.canParse(given)) throw new Error(NEEDS)
  const client = await connect(given).catch((error) => {
    throw new Error(`No connection to DATABASE_URL: ${error.message || error.code}`)
  })
  return { url: new URL(given), client, close: () => client.end() }
}

async function connect(connectionString) {
  const client = new pg.Client({ connectionString, connectionTimeoutMillis: 10_000 })
  await client.connect()
  return client
}

async function startServer() {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-cdc-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }))
  // PostgreSQL does not run as root.
  const account = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : {}
  if (account.uid) chownSync(folder, account.uid, account.gid)
  const password = randomBytes(16).toString('hex')
  writeFileSync(join(folder, 'password'), password)
  const login = ['--username=postgres', '--pwfile=password', '--auth=scram-sha-256']
  const options = { cwd: folder, stdio: 'pipe', ...account }
  try {
    execFileSync(
      'initdb',
      ['-D', 'data', '-E', 'UTF8', '--no-locale', '--no-sync', ...login],
      options,
    )
  } catch (error) {
    throw ['ENOENT', 'EACCES'].includes(error.code) ? new Error(NEEDS) : error
  }

  const port = await freePort()
  const settings = ['-h', '127.0.0.1', '-p', `${port}`, '-k', '', '-c', 'wal_level=logical']
  // In a process group of its own, so that Ctrl-C leaves the order of the ending to this program.
  const server = spawn('postgres', ['-D', 'data', ...settings], { ...options, detached: true })
  process.prependOnceListener('exit', () => server.kill('SIGQUIT'))
  let log = ''
  server.stderr.on('data', (chunk) => {
    log += chunk
  })
  const url = `postgres://postgres:${password}@127.0.0.1:${port}/postgres`
  for (; server.exitCode === null; await setTimeout(50)) {
    const client = await connect(url).catch(() => undefined)
    if (client === undefined) continue
    const close = async () => {
      await client.end()
      if (server.kill('SIGQUIT')) await once(server, 'exit')
    }
    return { url: new URL(url), client, close }
  }
  throw new Error(`PostgreSQL has ended:\n${log}`)
}

async function freePort() {
  const probe = createServer().listen(0, '127.0.0.1')
  await once(probe, 'listening')
  const { port } = probe.address()
  await once(probe.close(), 'close')
  return port
}

/** Where a slow PostgreSQL ends and a dead one begins, on the connection of both connectors. */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import { NodeClock } from '../../src/env/node/clock.ts'
import { openObjectStore } from '../../src/env/node/stores/open-store.ts'
import { selfSigned } from '../../src/security/self-signed.ts'
import { connect } from '../../src/services/connect/postgres/connection.ts'
import { loginOf } from '../../src/services/connect/postgres/sink/jdbc-url.ts'
import { startPgBouncer } from '../servers/pgbouncer.ts'
import { type Postgres, startPostgres } from '../servers/postgres.ts'
import { within } from '../servers/until.ts'
import { Relay } from './relay.ts'

/** This is longer than it takes to cut a session for any reason. */
const LONG = 'select pg_sleep(20)'

async function serverWithTls(): Promise<Postgres> {
  const server = await startPostgres({ fsync: 'off' })
  const { certificate, privateKey } = selfSigned([server.host], Date.now())
  for (const [name, text] of Object.entries({ crt: certificate, key: privateKey })) {
    const lines = `select string_to_table('${text.replaceAll('\r', '')}', e'\\n')`
    await server.query(`copy (${lines}) to program 'umask 077; cat > server.${name}'`)
  }
  await server.set('ssl', 'on')
  return server
}

export async function statementChecks(): Promise<Record<string, () => Promise<void>>> {
  const [server, other] = [await serverWithTls(), await startPostgres({ fsync: 'off' })]
  const pooler = await startPgBouncer(server, 'transaction')
  let count = 0
  const open = async (ports: number | number[], query = '', database = 'postgres') => {
    const hosts = [ports].flat().map((port) => `${server.host}:${port}`)
    const url = `postgresql://${server.user}:${server.password}@${hosts}/${database}?${query}`
    const told: (string | null)[] = []
    const context = {
      name: `check ${++count}`,
      clock: new NodeClock(),
      signal: new AbortController().signal,
      refuseAddress: () => undefined,
      openStore: openObjectStore,
      heldUp: (reason: string | null) => told.push(reason),
    }
    const login = loginOf({ 'connection.url': url }, 'user')
    return Object.assign(await connect(context, login.server), { told })
  }
  const isCut = (work: Promise<unknown>, message: RegExp, limitMs = 20_000) =>
    rejects(within('the cut', work, limitMs), { name: 'RetriableError', message })

  return {
    async 'a long statement is not cut, also behind a pooler'() {
      const connections = [await open(server.port), await open(pooler.port)]
      await Promise.all(connections.map((connection) => connection.query(LONG)))
      deepEqual(
        connections.flatMap(({ told }) => told),
        [],
      )
    },

    async 'a long statement is not cut on a server that takes no more logins'() {
      await server.query(`create role single login password 'p' connection limit 1`)
      const connection = await open(server.port, 'user=single&password=p&sslmode=require')
      await connection.query(LONG)
      ok(connection.told[0]?.endsWith('does not answer'))
    },

    async 'a long statement is not cut while the pool is full'() {
      await server.query(`create role crowd login password 'p'`)
      const connections = [
        await open(pooler.port, 'user=crowd&password=p&sslmode=disable', 'alias'),
      ]
      // These fill the pool in which PgBouncer looks up the password of that role.
      while (connections.length <= 20) connections.push(await open(pooler.port, '', 'alias'))
      await Promise.all(connections.map((connection) => connection.query(LONG)))
    },

    async 'socketTimeout cuts a long statement, but no idle connection'() {
      const [busy, idle] = [
        await open(server.port, 'socketTimeout=2'),
        await open(server.port, 'socketTimeout=1'),
      ]
      await isCut(busy.query(LONG), /socketTimeout=2/, 10_000)
      await idle.query('select')
    },

    async 'connectTimeout and loginTimeout end the wait for a host'() {
      const relay = await Relay.to(server.port)
      relay.silence()
      await isCut(open(relay.port, 'connectTimeout=1'), /no answer in 1 second$/, 8_000)
      const slow = await Relay.to(server.port)
      slow.bytesPerSecond = 100
      await isCut(open(slow.port, 'connectTimeout=2&loginTimeout=3'), /no answer in 3 seconds/)
    },

    async 'a session is cut when its address leads to another server'() {
      const relay = await Relay.to(pooler.port)
      const connection = await open(relay.port)
      relay.silenceOpen()
      relay.target = other.port
      await isCut(connection.query('select'), /no longer has the session/)
    },

    async 'a silent primary is left for the next host'() {
      const relay = await Relay.to(server.port)
      const connection = await open([relay.port, other.port])
      relay.silence()
      await isCut(connection.query('select'), /takes no other connection/)
      const next = await within('the next host', open([relay.port, other.port]), 15_000)
      equal(next.server.port, other.port)
    },
  }
}

/** Where a slow PostgreSQL ends and a dead one begins, on the connection of both connectors. */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import { NodeClock } from '../../src/env/node/clock.ts'
import { openObjectStore } from '../../src/env/node/stores/open-store.ts'
import { selfSigned } from '../../src/security/self-signed.ts'
import { connect } from '../../src/services/connect/postgres/connection.ts'
import { loginOf } from '../../src/services/connect/postgres/sink/jdbc-url.ts'
import { Sessions } from '../../src/services/connect/postgres/source/sessions.ts'
import { startPgBouncer } from '../servers/pgbouncer.ts'
import { type Postgres, startPostgres } from '../servers/postgres.ts'
import { startStandby } from '../servers/standby.ts'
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
  const setUp = (ports: number | number[], query = '', database = 'postgres') => {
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
    return { context, server: loginOf({ 'connection.url': url }, 'user').server, told }
  }
  const open = async (...given: Parameters<typeof setUp>) => {
    const { context, server, told } = setUp(...given)
    return Object.assign(await connect(context, server), { told })
  }
  /** Opens a source's second connection, which goes only to the host of its first. */
  const openForSource = async (...ports: number[]) => {
    const { context, server } = setUp(ports)
    const sessions = new Sessions(context as never, { slot: 'slot', server } as never)
    await sessions.open()
    return sessions.open()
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

    async 'a role that may not ask for the cluster logs in'() {
      await other.query(`create role plain login password 'p'`)
      await other.query('create database closed')
      await other.query('revoke all on function pg_control_system from public', {
        database: 'closed',
      })
      const connection = await open(other.port, 'user=plain&password=p', 'closed')
      await rejects(connection.query('select pg_control_system()'), /permission denied/)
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

    async 'connectTimeout and loginTimeout say when the next host is tried'() {
      const silent = await Relay.to(server.port)
      silent.silence()
      const slow = await Relay.to(server.port)
      slow.bytesPerSecond = 20
      const opened = [
        open([silent.port, other.port], 'connectTimeout=1'),
        open([slow.port, other.port], 'loginTimeout=3'),
      ]
      for (const next of await within('the next host', Promise.all(opened), 9_000))
        equal(next.server.port, other.port)
    },

    async 'a session is cut when its address leads to a promoted standby'() {
      const standby = await startStandby(other)
      const relay = await Relay.to(other.port)
      const connection = await open(relay.port)
      relay.silenceOpen()
      relay.target = (await standby.promote()).port
      await isCut(connection.query('select'), /no longer has the session/)
    },

    async 'socketTimeout spares the second look at a session that is gone'() {
      const relay = await Relay.to(pooler.port)
      const connection = await open(relay.port, 'socketTimeout=2')
      relay.silenceOpen()
      await isCut(connection.query('select'), /no longer has the session/, 7_500)
    },

    async 'a source leaves a silent primary for another host, or for another cluster'() {
      const [first, only] = [await Relay.to(server.port), await Relay.to(server.port)]
      const connections = [
        await openForSource(first.port, other.port),
        await openForSource(only.port),
      ]
      first.silence()
      only.silenceOpen()
      only.target = other.port
      await Promise.all(connections.map((each) => isCut(each.query('select'), /has been replaced/)))
    },

    async 'a silent primary is left for the next host'() {
      const relay = await Relay.to(server.port)
      const connection = await open([relay.port, other.port])
      relay.silence()
      await isCut(connection.query('select'), /has been replaced/)
      const next = await within('the next host', open([relay.port, other.port]), 15_000)
      equal(next.server.port, other.port)
    },
  }
}

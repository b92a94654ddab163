/** Servers that look dead to the Postgres sink, but work. */
import { setTimeout as sleep } from 'node:timers/promises'
import { startPgBouncer } from '../servers/pgbouncer.ts'
import type { Postgres } from '../servers/postgres.ts'
import { freePort } from '../servers/readiness.ts'
import { startStandby } from '../servers/standby.ts'
import { database, produce, sinkInto, worker } from './clients.ts'
import { type Checks, endUndisturbed, untilOf } from './look-alike.ts'
import { Relay } from './relay.ts'

/** The row `slow` takes longer than it takes to cut a session for any reason. */
const SLOW_TRIGGER = `
  create function slow() returns trigger language plpgsql as
    'begin perform pg_sleep(20); return new; end';
  create trigger slow before insert on items for each row when (new.id = 'slow')
    execute function slow()`

const at = (...each: number[]) => `${each.map((port) => `127.0.0.1:${port}`)}/postgres`

/** Starts a sink, and resolves when it has written a row. The function writes another. */
async function start(name: string, server: Postgres, url: string, more = {}) {
  await server.query(SLOW_TRIGGER)
  const { hasMoved } = await sinkInto(server, name, {
    'connection.url': `jdbc:postgresql://${url}`,
    'value.converter.schemas.enable': 'false',
    ...more,
  })
  const write = async (id: string, meanwhile = async (): Promise<unknown> => undefined) => {
    await produce(worker.client, name, JSON.stringify({ id }))
    await meanwhile()
    await untilOf(name, `the row ${id} is written`, () => hasMoved(id))
  }
  await write('first')
  return write
}

/** Writes a slow row through a relay, after `change` has decided about new connections. */
function slowRow(name: string, change: (relay: Relay, server: Postgres) => unknown, query = '') {
  return async () => {
    const server = await database()
    const relay = await Relay.to(server.port)
    const write = await start(name, server, at(relay.port) + query)
    await change(relay, server)
    await write('slow')
    await endUndisturbed(name)
  }
}

function slowLogin(name: string, delayMs: number, urlOf: (port: number) => Promise<string>) {
  return async () => {
    const server = await database()
    const relay = await Relay.to(server.port)
    relay.delayMs = delayMs
    await start(name, server, `${await urlOf(relay.port)}&sslmode=disable`)
    await endUndisturbed(name)
  }
}

export const slowServerChecks: Checks = {
  'a statement may work for longer than socketTimeout': slowRow(
    'socket-timeout',
    () => undefined,
    '?socketTimeout=3',
  ),

  'a long statement ends behind a proxy that refuses new connections': slowRow(
    'draining',
    (relay) => relay.drain(),
    '?socketTimeout=15',
  ),

  'a long statement ends behind a proxy that queues new connections': slowRow('queueing', (relay) =>
    relay.queue(),
  ),

  'a long statement ends while new connections lead to a standby': slowRow(
    'to-standby',
    async (relay, server) => {
      relay.target = (await startStandby(server)).server.port
    },
  ),

  'a long statement ends while new connections lead to another cluster': slowRow(
    'to-other',
    async (relay) => {
      relay.target = (await database()).port
    },
  ),

  async 'a long statement ends behind a pooler, for a role that cannot see its sessions'() {
    const server = await database()
    await server.query(`create role owner; create role app login password 'p' in role owner;
      alter role app set role = owner; grant all on database postgres to owner;
      grant all on schema public to owner; alter table items owner to owner`)
    const pooler = await startPgBouncer(server, 'transaction')
    const login = { 'connection.username': 'app', 'connection.password': 'p' }
    await (await start('hidden', server, at(pooler.port), login))('slow')
    await endUndisturbed('hidden')
  },

  async 'a database that is frozen for 20 s keeps its session'() {
    const server = await database()
    const write = await start('frozen', server, at(server.port))
    const rows = await server.query<{ pid: number }>(`
      select pid from pg_stat_activity where application_name = 'ottla frozen' union
      select split_part(pg_read_file('postmaster.pid'), e'\\n', 1)::int`)
    for (const { pid } of rows) process.kill(pid, 'SIGSTOP')
    const thawed = sleep(20_000).then(() => rows.map(({ pid }) => process.kill(pid, 'SIGCONT')))
    await write('next', () => thawed)
    await endUndisturbed('frozen')
  },

  'the only host may be slower than connectTimeout and loginTimeout': slowLogin(
    'only-host',
    4_000,
    async (port) => `${at(port)}?connectTimeout=1&loginTimeout=2`,
  ),

  'the primary among several hosts may take 12 s to answer': slowLogin(
    'several-hosts',
    12_000,
    async (port) => `${at(port, await freePort())}?targetServerType=primary`,
  ),

  async 'timeouts and retries that have no effect raise no alert'() {
    const server = await database()
    const ignored = { 'flush.max.retries': '5', 'consumer.override.session.timeout.ms': '45000' }
    await start('ignored', server, `${at(server.port)}?tcpKeepAlive=false`, ignored)
    await endUndisturbed('ignored')
  },
}

// Copies pgbench's tables within a server whose standby is promoted at random moments. The source
// and the sink have both hosts in their configs.
//   --promotions N   a third each: the primary waits for its standby, does not, or the standby lags
//   --seed N         chooses the moments
import { ok } from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual, parseArgs, promisify } from 'node:util'
import { SeededRandom } from '../../test/sim/seeded-random.ts'
import { connectorOf } from '../postgres-source/cases.ts'
import { check, print } from '../runner/check.ts'
import { postgresProgram, postgresVersion } from '../servers/postgres.ts'
import { freePort } from '../servers/readiness.ts'
import { startStandby } from '../servers/standby.ts'
import { until } from '../servers/until.ts'
import { lossOf, mendLoss, untilSent } from './failovers.ts'
import { configIn, Site } from './site.ts'

const { values: options } = parseArgs({
  options: { promotions: { type: 'string', default: '3' }, seed: { type: 'string', default: '1' } },
})
const KINDS = [
  'a standby that lags',
  'an awaited standby',
  'a standby that is not awaited',
] as const
const TABLES = ['accounts', 'tellers', 'branches', 'history'].map((name) => `pgbench_${name}`)
const random = new SeededRandom(Number(options.seed))
const site = new Site()

function pgbench(...words: string[]): Promise<unknown> {
  const env = { ...process.env, ...site.server.variables('shop') }
  return promisify(execFile)(postgresProgram('pgbench'), words, { env })
}

const load = (seconds: number) => pgbench('-n', '-c', '3', '-R', '200', '-T', `${seconds}`)

async function createPipeline(ports: readonly number[]): Promise<void> {
  const { server } = site
  for (const name of ['shop', 'copy']) await server.query(`create database ${name}`)
  await pgbench('-i', '-I', 'dtp')
  // With a key in the history, each transaction is a row that can be missed.
  const rows = `alter table pgbench_history add id uuid primary key default gen_random_uuid();
    insert into pgbench_branches values (1, 0);
    insert into pgbench_tellers select n, 1, 0 from generate_series(1, 10) as n;
    insert into pgbench_accounts select n * 20, 1, 0 from generate_series(1, 5000) as n`
  await server.query(rows, { database: 'shop' })
  const hosts = ports.map((port) => `${server.host}:${port}`).join()
  const source = connectorOf(server, 'shop', {
    'database.hostname': hosts,
    'database.dbname': 'shop',
    'slot.failover': 'true',
    'ottla.tolerated.gaps': 'wrong-values',
    'ottla.snapshot.delete.stale.rows': 'true',
  })
  await site.call('connect', 'PUT', '/connectors/shop/config', source)
  await site.call('connect', 'PUT', '/connectors/copy/config', {
    ...configIn('postgres-sink'),
    topics: TABLES.map((table) => `shop.public.${table}`).join(),
    'connection.url': `jdbc:postgresql://${hosts}/copy?targetServerType=primary`,
    'connection.username': server.user,
    'connection.password': server.password,
  })
  await load(1)
  await untilEqual()
}

/** Waits until each table and its copy have the same rows, or `isEnough` is true of them. */
async function untilEqual(
  tables = TABLES,
  isEnough: (original: string[], copy: string[]) => boolean = isDeepStrictEqual,
): Promise<void> {
  for (const table of tables) {
    const rowsIn = (database: string) => site.rows(database, `select t::text from ${table} as t`)
    const isRight = async () => isEnough(await rowsIn('shop'), await rowsIn('copy').catch(() => []))
    await until(`the copy of ${table} is right`, isRight, 120_000, 200)
  }
}

async function promote(kind: (typeof KINDS)[number], sparePort: number): Promise<void> {
  const standby = await startStandby(site.server, sparePort)
  try {
    await standby.setAwaited(kind === 'an awaited standby')
    await standby.untilItHas('shop')
    await standby.catchUp()
    const crashed = load(600).catch(String)
    await sleep(300 + random.below(2_000))
    if (kind === 'a standby that lags') {
      await standby.cutOff()
      await sleep(random.below(2_000))
    }
    await site.failOver(standby)
    await crashed
  } finally {
    if (site.server !== standby.server) await standby.server.dispose()
  }
  await site.server.set('synchronized_standby_slots', '')
  await load(3)
  await untilSent(site)
  const loss = await lossOf(site)
  console.log(loss?.text ?? 'no notice')
  if (loss !== undefined) {
    ok(kind !== 'an awaited standby', `a false alarm: ${loss.text}`)
    // Even before the remedy, the copy has all that the new primary has committed.
    await untilEqual(['pgbench_history'], (original, copy) => {
      const copied = new Set(copy)
      return original.every((row) => copied.has(row))
    })
    await mendLoss(site, loss)
  }
  await untilEqual()
}

print({ client: 'pgbench through promoted standbys of PostgreSQL', version: postgresVersion })
try {
  await site.start()
  const ports = [site.server.port, await freePort()]
  await createPipeline(ports)
  for (let count = 1; count <= Number(options.promotions); count++) {
    const kind = KINDS[(count - 1) % KINDS.length]!
    await check('restart', `promotion ${count}, of ${kind}`, () => promote(kind, ports[count % 2]!))
  }
} finally {
  await site.dispose()
}

// Installs the packed package into a copy of examples/cdc, and runs its one command in both ways.
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { check, print } from '../runner/check.ts'
import { installedExample } from '../runner/installed-example.ts'
import { postgresProgram, postgresVersion, startPostgres } from '../servers/postgres.ts'
import { until, within } from '../servers/until.ts'

const { inFolder } = await installedExample('cdc')
print({ client: 'examples/cdc on PostgreSQL', version: postgresVersion })

const readme = readFileSync(join(inFolder.cwd, 'README.md'), 'utf8')
const [, expected] = /```text\n(The topic.*?)```/s.exec(readme) ?? []
ok(expected)

function run(command: string, words: readonly string[], variables: Record<string, string>) {
  const env = { ...inFolder.env, DATABASE_URL: '', ...variables }
  return spawnSync(command, words, { ...inFolder, env, timeout: 120_000 })
}

function start(variables: Record<string, string>): void {
  const { status, stdout, stderr } = run('npm', ['start', '--silent'], variables)
  deepEqual({ status, stdout }, { status: 0, stdout: expected }, `${stdout}${stderr}`)
}

await check('transactions', 'npm start with the programs on the PATH', async () => {
  start({ PATH: `${process.env['PATH']}${delimiter}${dirname(postgresProgram('initdb'))}` })
})

const server = await startPostgres({ fsync: 'off' })
const DATABASE_URL = `postgres://${server.user}:${server.password}@${server.host}:${server.port}/postgres`
const leftBehind = () =>
  server.query(`select slot_name from pg_replication_slots
    union select pubname from pg_publication
    union select relname from pg_class where oid >= 16384`)

await check('transactions', "npm start on a user's server, where it leaves nothing", async () => {
  start({ DATABASE_URL })
  deepEqual(await leftBehind(), [])
})

await check('transactions', 'nor does it after Ctrl-C', async () => {
  const env = { ...inFolder.env, DATABASE_URL }
  const child = spawn('npm', ['start', '--silent'], { cwd: inFolder.cwd, env, detached: true })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => {
      output += chunk
    })
  }
  const closed = once(child, 'close')
  try {
    await until('there is a slot', async () => {
      return (await server.query('select from pg_replication_slots')).length > 0
    })
  } finally {
    // A terminal sends it to the whole group.
    process.kill(-child.pid!, 'SIGINT')
    await within('it ends', closed)
  }
  deepEqual(await leftBehind(), [], output)
})
await server.dispose()

await check('transactions', 'without PostgreSQL it says what it needs', async () => {
  const folder = join(inFolder.cwd, 'only-node')
  mkdirSync(folder)
  symlinkSync(process.execPath, join(folder, 'node'))
  const words = ['run', '--with', 'connect', '--', 'node', 'start.js']
  const { status, stderr } = run('node_modules/.bin/ottla', words, { PATH: folder })
  match(stderr, /needs PostgreSQL.*initdb.*DATABASE_URL/s)
  equal(status, 1)
})

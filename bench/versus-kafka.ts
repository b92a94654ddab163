/**
 * npm run bench:kafka [-- OPTIONS]
 *
 * Lets Ottla and Apache Kafka take turns at the same loads. README.md has the method.
 *
 * --rows NAME,NAME        names from kafka-rows.ts
 * --contenders TEXT,TEXT  kafka,sync,flushed,os by default. contenders.ts says what may follow a
 *                         name, as in 'os,os checkout=../release --cpu-prof'.
 * --rounds 3              with 0, it only prints the table
 * --seconds 10            the length of a turn; shorter ones are trials
 * --file PATH             gets a line of JSON for each turn
 *
 * The table has all full turns of the file, or else the trials of its last run. The exit code is 1
 * if a turn has failed.
 */
import { spawnSync } from 'node:child_process'
import { appendFileSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { type Contender, parseContender, startContender } from './contenders.ts'
import { DiskLimit } from './disk-limit.ts'
import { defaultRows, type Row, rowsNamed } from './kafka-rows.ts'
import {
  type Figures,
  FULL_SECONDS,
  summary,
  type Turn,
  table,
  WARM_JIT_SHARE,
} from './kafka-table.ts'
import { OrderClients } from './order-clients.ts'
import { progress, Turns } from './turns.ts'

/** A turn is repeated while Kafka's JVM is still compiling. */
const MAX_TRIES = 5

const { values: options } = parseArgs({
  options: {
    rows: { type: 'string' },
    contenders: { type: 'string', default: 'kafka,sync,flushed,os' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: `${FULL_SECONDS}` },
    file: { type: 'string', default: join(tmpdir(), 'ottla-beside-kafka.jsonl') },
  },
})
const [rounds, seconds] = [Number(options.rounds), Number(options.seconds)]
if (!Number.isInteger(rounds) || rounds < 0) throw new Error('--rounds must be 0 or more')
if (!Number.isInteger(seconds) || seconds < 1) throw new Error('--seconds must be 1 or more')
const rows = options.rows === undefined ? defaultRows : rowsNamed(options.rows.split(','))
const contenders = options.contenders.split(',').map(parseContender)
const isTrial = seconds < FULL_SECONDS
const run = new Date().toISOString()
const git = spawnSync('git', ['describe', '--always', '--dirty', '--exclude=*'])
const commit = git.status === 0 ? `${git.stdout}`.trim() : 'an unknown commit'
const clients = new OrderClients()
const diskLimit = new DiskLimit()
const running = new Map<string, Turns>()

/** Contenders that differ only in their topics share a cluster, so that one JVM has to be warmed. */
async function turnsOf(contender: Contender, nodes: number): Promise<Turns> {
  const key = JSON.stringify([contender.command, contender.settings, nodes])
  if (!running.has(key)) {
    progress(`starting ${contender.name}`)
    running.set(key, new Turns(await startContender(contender, nodes), clients, seconds))
  }
  return running.get(key)!
}

async function takeTurn(round: number, row: Row, contender: Contender): Promise<Turn> {
  const turns = await turnsOf(contender, row.nodes)
  const measure = async (): Promise<Figures> => {
    const figures = await turns.measure(row, contender)
    if (contender.name !== 'sync') return figures
    const limitSeconds = (seconds * (row.timeFactor ?? 1)) / 2
    return { ...figures, limit: await diskLimit.beside(row, figures, limitSeconds) }
  }
  const outcome = await measure().then(
    (figures) => ({ figures }),
    (error: Error) => ({ failure: error.message.trim() }),
  )
  const turn: Turn = {
    run,
    commit,
    isTrial,
    round,
    row: row.name,
    contender: contender.name,
    ...outcome,
  }
  appendFileSync(options.file, `${JSON.stringify(turn)}\n`)
  if (turn.figures === undefined) process.exitCode = 1
  const result = turn.figures ? summary(turn.figures) : `FAILED: ${turn.failure}`
  progress(`round ${round} of ${rounds}, ${row.name}, ${contender.name}: ${result}`)
  return turn
}

function printTable(): void {
  const lines = readFileSync(options.file, 'utf8').split('\n').filter(Boolean)
  const alike = lines
    .map((line) => JSON.parse(line) as Turn)
    .filter((turn) => turn.isTrial === isTrial)
  console.log(`\n${table(alike.filter((turn) => !isTrial || turn.run === alike.at(-1)!.run))}`)
}

appendFileSync(options.file, '')
progress(`${rounds * rows.length * contenders.length} turns of ${seconds} s go to ${options.file}`)
// An interrupted run prints its table too.
process.once('exit', printTable)
for (const [index, row] of rows.entries()) {
  for (let round = 1; round <= rounds; round++) {
    for (const place of contenders.keys()) {
      // The order rotates, so that every contender gets every place.
      const contender = contenders[(place + round - 1) % contenders.length]!
      for (let tries = 1; tries <= MAX_TRIES; tries++) {
        const { figures } = await takeTurn(round, row, contender)
        if (isTrial || figures === undefined || figures.jitShare <= WARM_JIT_SHARE) break
      }
    }
  }
  if (rows[index + 1]?.nodes === row.nodes) continue
  await Promise.all([...running.values()].map(({ cluster }) => cluster.stop()))
  running.clear()
}
process.exit()

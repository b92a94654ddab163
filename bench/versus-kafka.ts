/**
 * npm run bench:kafka [-- OPTIONS]
 *
 * Lets Ottla and Apache Kafka take turns at the same loads. README.md has the method.
 *
 * --rows NAME,NAME        names from kafka-rows.ts; franz-go, java or librdkafka for all its rows;
 *                         start for the start time and the memory of a new node;
 *                         names from aged-rows.ts, or aged for all of them;
 *                         names from crowd-rows.ts, or crowd for all of them
 * --contenders TEXT,TEXT  by default kafka,sync. Without --rows, the rows on one node also have
 *                         small, and those whose rate depends on syncs flushed,os.
 *                         contenders.ts says what may follow a name, as in
 *                         'os,os checkout=../release --cpu-prof'.
 * --rounds 3              with 0, it only prints the table
 * --seconds 10            the length of a turn; shorter ones are trials
 * --again                 keeps Kafka warm after the table. Each line of input starts a further
 *                         run, with Ottla's build of that time; the line may name other contenders.
 * --file PATH             gets a line of JSON for each turn
 * --record                replaces kafka-results.json with the medians and ranges of that file's
 *                         full turns. It refuses a figure of fewer than three rounds.
 *
 * The table has all full turns of the file, or else the trials of its last run. The exit code is 1
 * if a turn has failed.
 */
import '../test/instance-list.ts'
import { spawnSync } from 'node:child_process'
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { parseArgs } from 'node:util'
import { kafkaVersion } from '../compat-tests/runner/toolchains.ts'
import { agedRows, measureAged } from './aged-rows.ts'
import { type Contender, parseContender, startContender } from './contenders.ts'
import { crowdRows, measureCrowd } from './crowd-rows.ts'
import { DiskLimit } from './disk-limit.ts'
import { RESULTS_FILE } from './kafka-results.ts'
import { defaultRows, type Row, rowsNamed } from './kafka-rows.ts'
import {
  type Figures,
  FULL_SECONDS,
  summary,
  type Turn,
  table,
  WARM_JIT_SHARE,
} from './kafka-table.ts'
import { pause, progress, residentMegabytes } from './measuring.ts'
import { OrderClients } from './order-clients.ts'
import { resultsOf } from './record-results.ts'
import { Turns } from './turns.ts'

/** A turn is repeated while Kafka's JVM is still compiling. */
const MAX_TRIES = 8
const START = 'start'
const AGED = 'aged'
const CROWD = 'crowd'
const IDLE_MS = 1_000
const DEFAULTS = 'kafka,sync'

const { values: options } = parseArgs({
  options: {
    rows: { type: 'string' },
    contenders: { type: 'string' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: `${FULL_SECONDS}` },
    again: { type: 'boolean', default: false },
    file: { type: 'string', default: join(tmpdir(), 'ottla-beside-kafka.jsonl') },
    record: { type: 'boolean', default: false },
  },
})
const [rounds, seconds] = [Number(options.rounds), Number(options.seconds)]
if (!Number.isInteger(rounds) || rounds < 0) throw new Error('--rounds must be 0 or more')
if (!Number.isInteger(seconds) || seconds < 1) throw new Error('--seconds must be 1 or more')
const rowNames = options.rows?.split(',')
const aged = agedRows.filter(({ name }) => rowNames?.includes(AGED) || rowNames?.includes(name))
const crowd = crowdRows.filter(({ name }) => rowNames?.includes(CROWD) || rowNames?.includes(name))
const otherNames = [START, AGED, CROWD, ...[...agedRows, ...crowdRows].map(({ name }) => name)]
const rows = rowNames
  ? rowsNamed(rowNames.filter((name) => !otherNames.includes(name)))
  : defaultRows
const isTrial = seconds < FULL_SECONDS
/** A trial has a hundredth of the history or of the crowd for each of its seconds. */
const scale = isTrial ? seconds / 100 : 1
const clients = new OrderClients()
const diskLimit = new DiskLimit()
const running = new Map<string, Turns>()
/** The run whose table is still to be printed. */
let current: Pick<Turn, 'run' | 'commit'> | undefined

/** Contenders that differ only in their topics share a cluster, so that one JVM has to be warmed. */
async function turnsOf(contender: Contender, nodes: number): Promise<Turns> {
  const key = JSON.stringify([contender.command, contender.settings, nodes])
  if (!running.has(key)) {
    progress(`starting ${contender.name}`)
    const hasTls = rows.some(
      (row) => row.nodes === nodes && (row.usesTls || row.beside?.load === 'tls'),
    )
    running.set(
      key,
      new Turns(await startContender(contender, nodes, { hasTls }), clients, seconds),
    )
  }
  return running.get(key)!
}

async function takeTurn(round: number, row: Row, contender: Contender): Promise<Turn> {
  const turns = await turnsOf(contender, row.nodes)
  const measure = async (): Promise<Figures> => {
    const figures = await turns.measure(row, contender)
    if (contender.name !== 'sync') return figures
    return { ...figures, limit: await diskLimit.beside(row, figures, seconds / 2) }
  }
  const outcome = await measure().then(
    (figures) => ({ figures }),
    (error: Error) => ({ failure: error.message.trim() }),
  )
  const turn: Turn = {
    ...current!,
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

function turnsInFile(): Turn[] {
  const lines = readFileSync(options.file, 'utf8').split('\n').filter(Boolean)
  return lines.map((line) => JSON.parse(line) as Turn)
}

function printTable(): void {
  if (current === undefined) return
  current = undefined
  const alike = turnsInFile().filter((turn) => turn.isTrial === isTrial)
  console.log(`\n${table(alike.filter((turn) => !isTrial || turn.run === alike.at(-1)!.run))}`)
}

async function takeRounds(row: Row, contenders: readonly Contender[]): Promise<void> {
  for (let round = 1; round <= rounds; round++) {
    for (const place of contenders.keys()) {
      // The order rotates, so that every contender gets every place.
      const contender = contenders[(place + round - 1) % contenders.length]!
      if (row.usesCoordinator && 'flush.messages' in contender.topicConfig) continue
      for (let tries = 1; tries <= MAX_TRIES; tries++) {
        const { figures } = await takeTurn(round, row, contender)
        if (isTrial || figures === undefined || figures.jitShare <= WARM_JIT_SHARE) break
      }
    }
  }
}

/** The round before the first fills the page cache, and Ottla's cache of compiled code. */
async function takeStarts(contenders: readonly Contender[]): Promise<void> {
  for (let round = 0; round <= rounds; round++) {
    for (const contender of contenders) {
      const { startMs, nodes, stop } = await startContender(contender, 1)
      await pause(round === 0 ? 5 * IDLE_MS : IDLE_MS)
      const start = { startMs, idleMegabytes: residentMegabytes(nodes[0]!.pid) }
      await stop()
      const turn: Turn = {
        ...current!,
        isTrial,
        round,
        row: START,
        contender: contender.name,
        start,
      }
      if (round > 0) appendFileSync(options.file, `${JSON.stringify(turn)}\n`)
      progress(`round ${round} of ${rounds}, start, ${contender.name}: ${Math.round(startMs)} ms`)
    }
  }
}

/** Takes the rounds of a row whose turns each have a cluster of their own. */
async function takeApart(
  row: string,
  contenders: readonly Contender[],
  measure: (contender: Contender) => Promise<Pick<Turn, 'durations' | 'crowd'>>,
): Promise<void> {
  for (let round = 1; round <= rounds; round++) {
    for (const contender of round % 2 === 1 ? contenders : contenders.toReversed()) {
      progress(`round ${round} of ${rounds}, ${row}, ${contender.name}`)
      const outcome = await measure(contender).catch((error: Error) => ({
        failure: error.message.trim(),
      }))
      const place = { isTrial, round, row, contender: contender.name }
      const turn: Turn = { ...current!, ...place, ...outcome }
      appendFileSync(options.file, `${JSON.stringify(turn)}\n`)
      if (turn.failure !== undefined) process.exitCode = 1
    }
  }
}

async function stopClusters(keepsKafka: boolean): Promise<void> {
  const isKept = ({ cluster }: Turns) => keepsKafka && cluster.nodes[0]!.kind === 'kafka'
  const ending = [...running].filter(([, turns]) => !isKept(turns))
  await Promise.all(ending.map(([, { cluster }]) => cluster.stop()))
  for (const [key] of ending) running.delete(key)
}

function contendersOf(names: string | undefined, row?: Row): Contender[] {
  const isPage = options.rows === undefined
  const all = [
    DEFAULTS,
    ...(isPage && row?.dependsOnSyncs ? ['flushed', 'os'] : []),
    ...(isPage && (row?.nodes ?? 1) === 1 ? ['small'] : []),
  ]
  return (names ?? all.join()).split(',').map(parseContender)
}

async function runRows(names: string | undefined): Promise<void> {
  const contenders = contendersOf(names)
  const git = spawnSync('git', ['describe', '--always', '--dirty', '--exclude=*'])
  const commit = git.status === 0 ? `${git.stdout}`.trim() : 'an unknown commit'
  current = { run: new Date().toISOString(), commit }
  const ofRows = rows.flatMap((row) => contendersOf(names, row))
  const count = rounds * (ofRows.length + (aged.length + crowd.length) * contenders.length)
  progress(`${count} turns of ${seconds} s go to ${options.file}`)
  if (rounds > 0 && (rowNames?.includes(START) ?? true)) await takeStarts(contenders)
  for (const row of aged) {
    await takeApart(row.name, contenders, async (contender) => ({
      durations: await measureAged(row, contender, scale),
    }))
  }
  for (const row of crowd) {
    await takeApart(row.name, contenders, async (contender) => ({
      crowd: await measureCrowd(row, contender, { clients, seconds, scale }),
    }))
  }
  for (const [index, row] of rows.entries()) {
    await takeRounds(row, contendersOf(names, row))
    if (rows[index + 1]?.nodes === row.nodes) continue
    await stopClusters(options.again && rows[0]!.nodes === row.nodes && index === rows.length - 1)
  }
  printTable()
  if (options.again) progress('Enter runs this again, a line of contenders runs those, Ctrl-D ends')
}

appendFileSync(options.file, '')
// An interrupted run prints its table too.
process.once('exit', printTable)
let names = options.contenders
await runRows(names)
for await (const line of options.again ? createInterface(process.stdin) : []) {
  names = line.trim() || names
  // A slip in the line must not cost the warm Kafka.
  await runRows(names).catch((error: Error) => progress(error.message))
}
await stopClusters(false)
if (options.record) {
  const turns = turnsInFile().filter(({ row }) => !row.startsWith(AGED) && !row.startsWith(CROWD))
  writeFileSync(RESULTS_FILE, `${JSON.stringify(resultsOf(turns, kafkaVersion), null, 2)}\n`)
  progress('recorded; npm run docs writes the page and the chart')
}
process.exit()

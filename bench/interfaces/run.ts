/**
 * npm run bench:interfaces [-- OPTIONS]   the CPU time of each interface beside a peer or a floor
 *   --rows NAME,…     only the rows whose names start with one of these
 *   --checkout DIR    measure the build in this checkout (default: this one)
 *   --rounds N        (3)
 * Prints a table in Markdown with the worst gap first, and exits with 1 if a row has failed.
 * Linux only.
 */
import '../../test/cloud-sdks.ts'
import { existsSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { inspect, parseArgs } from 'node:util'
import { killIfThere } from '../../compat-tests/postgres-sink/worker.ts'
import { ToolchainMissing } from '../../compat-tests/runner/toolchains.ts'
import { descendantsOf } from '../../test/process-tree.ts'
import { progress, temporaryFolder } from '../measuring.ts'
import { MIN_ROUNDS } from '../spread.ts'
import { COMMAND_ROWS } from './commands.ts'
import { CONNECTOR_ROWS } from './connectors.ts'
import { GATEWAY_ROWS } from './gateways.ts'
import { LIBRARY_ROWS } from './library.ts'
import { MQTT_ROWS } from './mqtt.ts'
import type { Row } from './row.ts'
import { SERVICE_ROWS } from './services.ts'
import { Stage } from './stage.ts'
import { type Measured, type Round, tableOf } from './table.ts'

// The library runs in this process, and comes first so that no SDK has filled the heap yet.
const ROWS = [
  ...LIBRARY_ROWS,
  ...COMMAND_ROWS,
  ...SERVICE_ROWS,
  ...CONNECTOR_ROWS,
  ...MQTT_ROWS,
  ...GATEWAY_ROWS,
]

const { values: options } = parseArgs({
  options: {
    rows: { type: 'string', default: '' },
    checkout: { type: 'string', default: join(import.meta.dirname, '../..') },
    rounds: { type: 'string', default: `${MIN_ROUNDS}` },
  },
})
const [checkout, wanted] = [resolve(options.checkout), options.rows.split(',')]

function refuse(reason: string): never {
  console.error(reason)
  process.exit(2)
}

if (!/^[1-9]\d*$/.test(options.rounds)) refuse('--rounds must be a positive integer')
if (!existsSync(join(checkout, 'dist/main.js'))) refuse(`${checkout} has no dist/main.js`)
for (const start of wanted.filter((each) => !ROWS.some(({ name }) => name.startsWith(each)))) {
  refuse(`no row starts with ${start}; the rows are ${ROWS.map(({ name }) => name).join(', ')}`)
}

async function measure(row: Row, inputs: string): Promise<Measured> {
  await using stage = new Stage(checkout, inputs)
  const { own, peer } = await row.open(stage)
  // This also fills the caches of files and of compiled code.
  for (const turn of [peer, own]) await turn(row.startsCold ? row.small : row.large)
  const rounds = { small: [] as Round[], large: [] as Round[] }
  for (let round = 0; round < Number(options.rounds); round++) {
    for (const size of ['large', 'small'] as const) {
      const input = row[size]
      rounds[size].push(
        round % 2 === 0
          ? { peerMs: await peer(input), ownMs: await own(input) }
          : { ownMs: await own(input), peerMs: await peer(input) },
      )
    }
  }
  return { row, ...rounds }
}

const inputs = temporaryFolder('interfaces')
process.once('exit', () => {
  // These are the servers of a row that was interrupted.
  for (const pid of descendantsOf(process.pid)) killIfThere(pid)
  rmSync(inputs, { recursive: true, force: true, maxRetries: 5 })
})
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1))
const rows = ROWS.filter(({ name }) => wanted.some((start) => name.startsWith(start)))
const [measured, missing]: [Measured[], string[]] = [[], []]
for (const [at, row] of rows.entries()) {
  progress(`${row.name} (${at + 1} of ${rows.length})`)
  try {
    measured.push(await measure(row, inputs))
  } catch (error) {
    const isSkipped = error instanceof ToolchainMissing
    if (!isSkipped) process.exitCode = 1
    progress(isSkipped ? error.message : inspect(error))
    const reason = (error instanceof Error ? error.message : inspect(error)).split('\n')[0]
    missing.push(`- \`${row.name}\` ${isSkipped ? 'was skipped' : 'has failed'}: ${reason}`)
  }
}
progress('done')
console.log([tableOf(measured), ...(missing.length > 0 ? ['', ...missing] : [])].join('\n'))
// The client of a failed row may still be open.
process.exit()

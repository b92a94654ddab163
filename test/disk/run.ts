import '../instance-list.ts'
import { parseArgs } from 'node:util'
import { runFull } from './full.ts'
import { killAgainAndAgain } from './kill.ts'
import { openLarge, readCold } from './large.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: 'string', default: '60' },
    /** Folder to which `kill` copies the data at the end. */
    keep: { type: 'string' },
  },
})

const trials: Readonly<Record<string, () => Promise<string | string[]>>> = {
  kill: () => killAgainAndAgain(Number(values.seconds), values.keep),
  full: runFull,
  large: openLarge,
  cold: readCold,
}

// The logs' timers do not keep the process alive.
setInterval(() => undefined, 60_000)
for (const name of positionals) {
  const trial = trials[name]
  if (trial === undefined) throw new Error(`no trial is called ${name}: ${Object.keys(trials)}`)
  const lines = await trial()
  for (const line of [lines].flat()) console.log(`${name}: ${line}`)
}
process.exit(0)

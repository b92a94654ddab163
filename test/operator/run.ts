import { parseArgs } from 'node:util'
import { formerMain, play } from './play.ts'

const { values } = parseArgs({ options: { seed: { type: 'string' }, seeds: { type: 'string' } } })
const [first, count] = [Number(values.seed ?? 1), Number(values.seeds ?? 1)]
if (!Number.isInteger(first) || !Number.isInteger(count) || count < 1) {
  throw new Error('--seed takes the first seed, and --seeds their number')
}
if (formerMain === undefined) console.log('Without OTTLA_FORMER_MAIN, an upgrade only restarts.')

const longest: Record<string, { pauseMs: number; seed: number }> = {}
const failed: number[] = []
for (let seed = first; seed < first + count; seed++) {
  const startMs = performance.now()
  console.log(`seed ${seed} (${seed - first + 1} of ${count})`)
  await play(seed, ({ step, note, pauseMs }) => {
    const seconds = ((performance.now() - startMs) / 1000).toFixed(0).padStart(5)
    console.log(`${seconds} s  ${step.padEnd(16)}  pause ${`${pauseMs}`.padStart(5)} ms  ${note}`)
    if (pauseMs > (longest[step]?.pauseMs ?? -1)) longest[step] = { pauseMs, seed }
  }).catch((error: unknown) => {
    failed.push(seed)
    console.log(String(error))
  })
}
console.table(longest)
console.log(failed.length === 0 ? `${count} of ${count} passed` : `failed seeds: ${failed}`)
process.exit(failed.length === 0 ? 0 : 1)

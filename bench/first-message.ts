/**
 * node bench/first-message.ts [--rounds 15] [--node PATH] [DIR…] Measures the time from the spawn of
 * `ottla serve --memory` until its port is open (also for a server that does nothing else), until
 * the broker is ready, and until kafkajs consumes the first message in a new group; and the memory
 * after an idle second. `--node` selects the Node for the broker. With other checkouts, it measures
 * only the first message, in turns, and prints the median ratio of this build's time to theirs.
 */
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { median, printLine } from './measuring.ts'
import { measureOpening, measureStart } from './processes.ts'
import { spreadOf, spreadText } from './spread.ts'
import { firstMessageMs } from './time-to-message.ts'

const { values: options, positionals: checkouts } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '15' },
    node: { type: 'string', default: process.execPath },
  },
})
const rounds = Number(options.rounds)

async function compare(): Promise<void> {
  const builds = ['.', ...checkouts].map((checkout) => ({ checkout, times: [] as number[] }))
  // The round before the first fills the compile caches.
  for (let round = -1; round < rounds; round++) {
    for (const { checkout, times } of round % 2 === 0 ? builds : builds.toReversed()) {
      const ms = await firstMessageMs(options.node, resolve(checkout, 'dist/main.js'))
      if (round >= 0) times.push(ms)
    }
  }
  for (const { checkout, times } of builds) {
    const ratio = median(times.map((ms, round) => builds[0]!.times[round]! / ms))
    printLine({ checkout, firstMessageMs: median(times), ratio })
  }
}

async function measure(): Promise<void> {
  await firstMessageMs(options.node) // fills the compile caches, which a new installation does not have
  const messages: number[] = []
  const listening: number[] = []
  const baseline: number[] = []
  const ready: number[] = []
  const resident: number[] = []
  for (let round = 0; round < rounds; round++) {
    messages.push(await firstMessageMs(options.node))
    const start = await measureStart('ottla', options.node)
    ready.push(start.ms)
    listening.push(await measureOpening('ottla', options.node))
    baseline.push(await measureOpening('min-listen', options.node))
    resident.push(start.residentMegabytes)
  }
  const text = (values: number[]) => spreadText(spreadOf(values.map(Math.round)))
  const outcome = {
    name: 'first-message',
    rounds,
    firstMessageMs: text(messages),
    readyMs: text(ready),
    listeningMs: text(listening),
    emptyListenerMs: text(baseline),
    idleMegabytes: text(resident),
  }
  process.stdout.write(`${JSON.stringify(outcome)}\n`)
}

await (checkouts.length > 0 ? compare() : measure())

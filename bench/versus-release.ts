// npx tsx bench/versus-release.ts CHECKOUT|MAIN.js [ROUNDS]
//
// Compares this build with that in another checkout: start, idle memory, and the broker's processor
// time per request. Both take turns, in alternating order. Exits with 1 if a ratio is above 1.1.
import { resolve } from 'node:path'
import { median } from './measuring.ts'
import { generate, measureStart, startOttla } from './processes.ts'
import { type Scenario, scenarios } from './scenarios.ts'

const SCENARIOS = ['produce-tiny', 'produce-tiny-d5', 'fetch-64k']
const STARTS_PER_ROUND = 5
const MAX_RATIO = 1.1

const [, , checkout, roundsText = '5'] = process.argv
if (checkout === undefined) throw new Error('expected the folder of a built checkout')
const rounds = Number(roundsText)
const mains = [
  undefined,
  resolve(checkout, checkout.endsWith('.js') ? '' : 'dist/main.js'),
] as const

type Figures = Readonly<Record<string, number>>

async function start(main: string | undefined): Promise<Figures> {
  const { ms, residentMegabytes } = await measureStart('ottla', process.execPath, main)
  return { 'start, ms': ms, 'idle memory, MB': residentMegabytes }
}

async function load(scenario: Scenario, main: string | undefined): Promise<Figures> {
  const server = await startOttla({ settings: scenario.settings ?? {}, main })
  try {
    const { host, port, pid } = server
    const target = { host, port, pid, topic: 'bench', partitions: scenario.partitions }
    await generate({ ...target, kind: 'create-topic' })
    if (scenario.fillMegabytes !== undefined) {
      const shape = { records: 100, recordBytes: 1024, acks: 1, megabytes: scenario.fillMegabytes }
      await generate({ ...target, ...shape, kind: 'fill' })
    }
    const { serverUsPerRequest = Number.NaN } = await generate({ ...target, ...scenario.load })
    return { [`${scenario.name}, µs per request`]: serverUsPerRequest }
  } finally {
    await server.stop()
  }
}

async function compare(count: number, measure: (main?: string) => Promise<Figures>): Promise<void> {
  const pairs: Figures[][] = []
  for (let round = 0; round < count; round++) {
    const pair: Figures[] = []
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) pair[side] = await measure(mains[side])
    pairs.push(pair)
  }
  for (const name of Object.keys(pairs[0]![0]!)) {
    const values = pairs.map((pair) => pair.map((figures) => figures[name]!))
    const [own, other] = [0, 1].map((side) => median(values.map((pair) => pair[side]!)))
    const ratio = median(values.map(([one, two]) => one! / two!))
    console.log(`| ${name} | ${own!.toFixed(1)} | ${other!.toFixed(1)} | ${ratio.toFixed(2)} |`)
    if (!(ratio <= MAX_RATIO)) process.exitCode = 1
  }
}

// The first start writes the cache of compiled code.
for (const main of mains) await start(main)
console.log('| figure | this build | the other | ratio |\n| --- | ---: | ---: | ---: |')
await compare(rounds * STARTS_PER_ROUND, start)
for (const scenario of scenarios.filter(({ name }) => SCENARIOS.includes(name))) {
  await compare(rounds, (main) => load(scenario, main))
}

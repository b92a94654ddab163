// node bench/versus-release.ts [--rounds 5] [CHECKOUT|MAIN.js…]
//
// Compares this build with every release, or with the given builds: start, first message, idle
// memory, and the broker's processor time per request. All take turns, in alternating order. Each
// figure is judged against the build that is best at it, so that small losses cannot add up from
// release to release. Exits with 1 if a ratio is above 1.1.
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { RELEASES } from '../test/releases/archives.ts'
import { generate, measureStart, startOttla } from './processes.ts'
import { againstBest, builtRelease } from './releases.ts'
import { type Scenario, scenarios } from './scenarios.ts'
import { firstMessageMs } from './time-to-message.ts'

const SCENARIOS = ['produce-tiny', 'produce-tiny-d5', 'fetch-64k']
const STARTS_PER_ROUND = 5
const MAX_RATIO = 1.1

const { values: options, positionals: checkouts } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string', default: '5' } },
})
const rounds = Number(options.rounds)
if (!Number.isInteger(rounds) || rounds < 1) throw new Error('--rounds must be 1 or more')
const others = checkouts.length > 0 ? checkouts : RELEASES
const paths = checkouts.length > 0 ? checkouts : RELEASES.map(builtRelease)
const mains = [
  undefined,
  ...paths.map((path) => resolve(path, path.endsWith('.js') ? '' : 'dist/main.js')),
]

type Figures = Readonly<Record<string, number>>

async function start(main: string | undefined): Promise<Figures> {
  const { ms, residentMegabytes } = await measureStart('ottla', process.execPath, main)
  return {
    'start, ms': ms,
    'first message, ms': await firstMessageMs(process.execPath, main),
    'idle memory, MB': residentMegabytes,
  }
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
  const builds = mains.map((main) => ({ main, turns: [] as Figures[] }))
  for (let round = 0; round < count; round++) {
    for (const { main, turns } of round % 2 === 0 ? builds : builds.toReversed()) {
      turns.push(await measure(main))
    }
  }
  for (const name of Object.keys(builds[0]!.turns[0]!)) {
    const [ours, ...theirs] = builds.map(({ turns }) => turns.map((figures) => figures[name]!))
    const { own, best, index, ratio } = againstBest(ours!, theirs)
    const cells = [name, own.toFixed(1), best.toFixed(1), others[index], ratio.toFixed(2)]
    console.log(`| ${cells.join(' | ')} |`)
    if (!(ratio <= MAX_RATIO)) process.exitCode = 1
  }
}

// The first start writes the cache of compiled code.
for (const main of mains) await start(main)
console.log(
  '| figure | this build | the best | which | ratio |\n| --- | ---: | ---: | --- | ---: |',
)
await compare(rounds * STARTS_PER_ROUND, start)
for (const scenario of scenarios.filter(({ name }) => SCENARIOS.includes(name))) {
  await compare(rounds, (main) => load(scenario, main))
}

/**
 * What each gateway adds to a start in memory: the time until the broker is ready, and its resident
 * memory after an idle second. Each round starts a broker with and without it.
 *
 *   node bench/gateway-starts.ts [ROUNDS] [GATEWAY…]
 */
import { median, printLine } from './measuring.ts'
import { measureStart } from './processes.ts'

const rounds = Number(process.argv[2] ?? 7)
const named = process.argv.slice(3)
const ALL = ['registry', 'http', 'kinesis', 'pubsub', 'mqtt', 'eventhubs']
const start = (...options: string[]) => measureStart('ottla', undefined, undefined, options)

for (const gateway of named.length > 0 ? named : ALL) {
  // The first start fills the cache of compiled code.
  await start('--with', gateway)
  const pairs = []
  for (let round = 0; round < rounds; round++) {
    pairs.push({ without: await start(), added: await start('--with', gateway) })
  }
  printLine({
    gateway,
    addedMs: median(pairs.map(({ without, added }) => added.ms - without.ms)),
    ratio: median(pairs.map(({ without, added }) => added.ms / without.ms)),
    addedMegabytes: median(
      pairs.map(({ without, added }) => added.residentMegabytes - without.residentMegabytes),
    ),
  })
}

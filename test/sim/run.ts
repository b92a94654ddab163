import { writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { RELEASES } from '../../src/config/like/releases.ts'
import { tryAllPoints } from './enumeration/all-points.ts'
import { SERVICE_NAMES, type ServicesResult, simulateServices } from './services/simulate.ts'
import { simulate } from './simulate.ts'
import { simulateCluster } from './simulate-cluster.ts'
import { simulateLinks } from './simulate-links.ts'
import { simulateRestores } from './simulate-restores.ts'
import { counters } from './workload/counters.ts'
import { everyday } from './workload/everyday.ts'
import { groups } from './workload/groups.ts'
import { light } from './workload/light.ts'
import { records } from './workload/records.ts'
import { transactions } from './workload/transactions.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    /** Number of seeds, starting with `--from`. */
    seeds: { type: 'string', default: '50' },
    from: { type: 'string', default: '1' },
    /** Runs only this seed. */
    seed: { type: 'string' },
    /** Runs the transactional workload. */
    transactions: { type: 'boolean', default: false },
    /** Runs the workload of consumer groups and share groups. */
    groups: { type: 'boolean', default: false },
    /** With `--cluster`, runs the workload that trims, deletes and recreates logs. */
    records: { type: 'boolean', default: false },
    /** Runs one producer and one client that commits offsets. */
    light: { type: 'boolean', default: false },
    /** Runs the workload of conditional appends. */
    counters: { type: 'boolean', default: false },
    /** Runs transactions, `--groups`, `--records` or `--counters` on three brokers. */
    cluster: { type: 'boolean', default: false },
    /**
     * With `--cluster`, also compacts the internal topics all the time, and moves logs between
     * directories.
     */
    upkeep: { type: 'boolean', default: false },
    /** With `--cluster`, the only faults are crashes in quick succession, mostly power cuts. */
    crashes: { type: 'boolean', default: false },
    /** With `--cluster`, the only fault is damage to any one file or object, again and again. */
    damage: { type: 'boolean', default: false },
    /** With `--cluster`, the only fault is a power cut of all nodes, one of which has a bad disk. */
    blackouts: { type: 'boolean', default: false },
    /** Restarts all nodes up to minutes apart, any number of them on old copies of their disks. */
    restores: { type: 'boolean', default: false },
    /** Lets nodes with slow links and wrong clocks copy megabytes of records and metadata. */
    links: { type: 'boolean', default: false },
    /** Runs services on three nodes: all, or those in the list that follows. A seed has one. */
    services: { type: 'boolean', default: false },
    /** With `--services`, each seed has all of them. */
    together: { type: 'boolean', default: false },
    /** Tiers the topics in all seeds, not only in every fourth. */
    tiered: { type: 'boolean', default: false },
    /** Sets `ottla.like` to this release, or to `none`, in all seeds, not only in every fifth. */
    like: { type: 'string' },
    /** Duration of work and faults per seed, in virtual milliseconds. */
    duration: { type: 'string' },
    /** Stops at the first failing seed. */
    bail: { type: 'boolean', default: false },
    /** File for the history of failing seeds, as JSON lines. */
    history: { type: 'string' },
    /** Prints the broker's log of failing runs. */
    log: { type: 'boolean', default: false },
    /** Tests a crash at every disk operation of logs, compaction and metadata, instead of seeds. */
    'crash-points': { type: 'boolean', default: false },
  },
})

if (values['crash-points']) {
  const isWhole = await tryAllPoints((line) => console.log(line))
  process.exit(isWhole ? 0 : 1)
}

const casts = { groups, records, counters, light, transactions }
const cast =
  Object.entries(casts).find(([name]) => Reflect.get(values, name))?.[1] ??
  (values.cluster ? transactions : everyday)
const { upkeep, crashes, damage, blackouts } = values
const first = Number(values.seed ?? values.from)
const count = values.seed === undefined ? Number(values.seeds) : 1
if (!Number.isInteger(first) || !Number.isInteger(count) || count < 1) {
  console.error('--seed and --from take a whole number, and --seeds takes how many to run.')
  process.exit(2)
}
const names = positionals.flatMap((list) => list.split(','))
const services = SERVICE_NAMES.filter((name) => names.length === 0 || names.includes(name))
if (names.length > 0 && (!values.services || services.length < names.length)) {
  console.error(`Only --services takes a list, of ${SERVICE_NAMES.join(',')}.`)
  process.exit(2)
}
const releases = values.services ? [] : (cast.releases ?? RELEASES)
const like = values.like === 'none' ? null : releases.find((name) => name === values.like)
if (values.like !== undefined && like === undefined) {
  console.error(`With this workload, --like takes ${[...releases, 'none'].join(', ')}.`)
  process.exit(2)
}
const startedMs = performance.now()
let failures = 0
let events = 0
let idleLooks = 0
let copiesAgain = 0
let virtualMs = 0
const reached = {
  crashes: 0,
  powerCuts: 0,
  replay: 0,
  afterTruncation: 0,
  revoked: 0,
  bucket: 0,
  like: 0,
}

for (let seed = first; seed < first + count; seed++) {
  const durationMs = values.duration === undefined ? {} : { durationMs: Number(values.duration) }
  const tiered = values.tiered ? { tiered: true } : {}
  const options = { seed, cast, ...tiered, ...durationMs, ...(like === undefined ? {} : { like }) }
  const ofSeed = values.together ? services : [services[seed % services.length]!]
  const result = values.services
    ? await simulateServices({ seed, services: ofSeed, ...durationMs })
    : values.cluster
      ? await simulateCluster({ upkeep, crashes, damage, blackouts, ...options })
      : await (values.links ? simulateLinks : values.restores ? simulateRestores : simulate)(
          options,
        )
  events += result.events
  idleLooks += result.idleLooks ?? 0
  copiesAgain += result.copiesAgain ?? 0
  virtualMs += result.virtualMs
  for (const machine of result.replays) {
    reached.crashes += machine.crashes
    reached.powerCuts += machine.powerCuts
  }
  if (result.replays.some(({ bytes }) => bytes > 0)) reached.replay++
  if (result.replays.some((each) => each.bytesAfterTruncation > 0)) reached.afterTruncation++
  if (result.replays.some((each) => each.revokedEntries > 0)) reached.revoked++
  if (result.tiering?.rangesRead) reached.bucket++
  if (result.settings['ottla.like'] !== undefined) reached.like++
  if (result.broken.length === 0 && count > 1) continue
  report(result)
  if (result.broken.length === 0) continue
  failures++
  if (values.bail) break
}

const seconds = (performance.now() - startedMs) / 1000
console.log(
  `${count} seeds, ${failures} failed; ${events} events (${Math.round(events / seconds)}/s), ` +
    `${Math.round(virtualMs / 1000)} virtual s in ${seconds.toFixed(1)} s; ` +
    `${reached.crashes} crashes, ${reached.powerCuts} of them power cuts; replay restored records ` +
    `in ${reached.replay} seeds, after a truncation in ${reached.afterTruncation}, ` +
    `and skipped revoked entries in ${reached.revoked}; ` +
    `records were read from the bucket in ${reached.bucket}; ottla.like was set in ${reached.like}; ` +
    `${copiesAgain} compacted logs were copied again; ${idleLooks} looks at idle partitions`,
)
process.exit(failures === 0 ? 0 : 1)

function report(result: ServicesResult): void {
  console.log(`SEED=${result.seed} trace ${result.trace}, ${result.operations} operations`)
  console.log(`  settings ${JSON.stringify(result.settings)}`)
  for (const fault of result.faults) console.log(`  fault ${fault}`)
  for (const line of result.broken) console.log(`  BROKEN ${line}`)
  if (values.log) for (const line of result.log) console.log(`  log ${line}`)
  if (values.history !== undefined) writeFileSync(values.history, result.history.toJsonLines())
}

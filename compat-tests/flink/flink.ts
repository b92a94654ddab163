// Runs the same statements on the same topics in Flink and in Ottla, and compares all rows.
//   --seeds 1,2,…   default: 1
//   --kills N       of workers and nodes, for each seed; default: 3
//   --thorough      also checks that each warning of --for flink is deserved
//   --parts A,B     of expressions, decimals, scripts, formats, clocks, disorder, ids, windows, and
//                   kills, which needs windows
import { parseArgs } from 'node:util'
import { check, print } from '../runner/check.ts'
import { startOttla } from '../servers/ottla.ts'
import { testSettings } from '../servers/server.ts'
import { compareClocks } from './clocks.ts'
import { compareDecimals } from './decimals.ts'
import { compareDisorder } from './disorder.ts'
import { compareExpressions } from './expressions.ts'
import { FlinkProcess } from './flink-process.ts'
import { compareFormats } from './formats.ts'
import { checkIdLimit } from './id-limit.ts'
import { compareAfterKills } from './kills.ts'
import { checkMovingUp } from './moving-up.ts'
import { paymentsOf } from './payments.ts'
import { flinkVersion } from './toolchain.ts'
import { Topics } from './topics.ts'
import { compareWindows, type Expected } from './windows.ts'

const { values: options } = parseArgs({
  options: {
    seeds: { type: 'string', default: '1' },
    kills: { type: 'string', default: '3' },
    thorough: { type: 'boolean', default: false },
    parts: {
      type: 'string',
      default: 'expressions,decimals,scripts,formats,clocks,disorder,ids,windows,kills',
    },
  },
})

const parts = options.parts.split(',')
const seeds = options.seeds.split(',').map(Number)
print({ client: 'Flink SQL', version: flinkVersion })
const flink = new FlinkProcess()

if (
  ['expressions', 'decimals', 'scripts', 'formats', 'clocks', 'disorder'].some((part) =>
    parts.includes(part),
  )
) {
  const broker = await startOttla({ ...testSettings, 'transaction.state.log.num.partitions': '4' })
  const engines = { flink, servers: broker.address, topics: await Topics.of(broker.address) }
  if (parts.includes('expressions')) await compareExpressions(engines, options.thorough)
  if (parts.includes('decimals')) await compareDecimals(engines, seeds.slice(0, 1))
  if (parts.includes('scripts')) await checkMovingUp(engines)
  if (parts.includes('formats')) await compareFormats(engines)
  if (parts.includes('clocks')) await compareClocks(engines)
  if (parts.includes('disorder')) await compareDisorder(engines)
  engines.topics.close()
  await broker.dispose()
}

if (parts.includes('ids')) await checkIdLimit(flink)

// Flink leaves the admin clients of its sinks open, and they keep trying to reach a broker that is
// gone. A hundred of them starve all other work, so each seed has a JVM that ends before the kills.
flink.stop()
for (const seed of parts.includes('windows') ? seeds : []) {
  const payments = paymentsOf(seed)
  let expected: Expected | undefined
  await check('transactions', `both engines run all queries (seed ${seed})`, async () => {
    const ofSeed = new FlinkProcess()
    expected = await compareWindows(ofSeed, payments, seed).finally(() => ofSeed.stop())
  })
  if (expected === undefined || !parts.includes('kills')) continue
  const rows = expected
  await check('restart', `the cluster runs them while it is killed (seed ${seed})`, () =>
    compareAfterKills(payments, rows, seed, Number(options.kills)),
  )
}
process.exit(0)

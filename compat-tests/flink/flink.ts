// Runs the same statements on the same topics in Flink and in Ottla, and compares all rows.
//   --seeds 1,2,…   default: 1
//   --kills N       of workers and nodes, for each seed; default: 3
//   --thorough      also checks that each warning of --for flink is deserved
//   --only PART     windows, kills or expressions
import { parseArgs } from 'node:util'
import { check, print } from '../runner/check.ts'
import { startOttla } from '../servers/ottla.ts'
import { testSettings } from '../servers/server.ts'
import { compareExpressions } from './expressions.ts'
import { FlinkProcess } from './flink-process.ts'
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
    only: { type: 'string' },
  },
})

print({ client: 'Flink SQL', version: flinkVersion })
const flink = new FlinkProcess()

if (options.only === undefined || options.only === 'expressions') {
  const broker = await startOttla({ ...testSettings, 'transaction.state.log.num.partitions': '4' })
  const engines = { flink, servers: broker.address, topics: await Topics.of(broker.address) }
  await compareExpressions(engines, options.thorough)
  await checkMovingUp(engines)
  engines.topics.close()
  await broker.dispose()
}

for (const seed of options.only === 'expressions' ? [] : options.seeds.split(',').map(Number)) {
  const payments = paymentsOf(seed)
  let expected: Expected | undefined
  await check('transactions', `both engines run all queries (seed ${seed})`, async () => {
    expected = await compareWindows(flink, payments, seed)
  })
  if (options.only === 'windows') continue
  await check('restart', `the cluster runs them while it is killed (seed ${seed})`, () =>
    compareAfterKills(payments, expected ?? new Map(), seed, Number(options.kills)),
  )
}
process.exit(0)

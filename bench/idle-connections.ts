/**
 * node bench/idle-connections.ts [--connections 10000] [--rounds 3] Measures the cost of idle
 * connections: memory of the broker, and the 99th percentile of an active client's latency.
 */
import { parseArgs } from 'node:util'
import { median } from './measuring.ts'
import { generate, startOttla } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    connections: { type: 'string', default: '10000' },
    rounds: { type: 'string', default: '3' },
  },
})
const connections = Number(options.connections)
const grown: number[] = []
const ratios: number[] = []
for (let round = 0; round < Number(options.rounds); round++) {
  const settings = { 'ottla.flush.policy': 'os', 'max.connections.per.ip': '2147483647' }
  const server = await startOttla({ settings })
  try {
    const { host, port, pid } = server
    const target = { host, port, pid, topic: 'bench', partitions: 1 }
    await generate({ ...target, kind: 'create-topic' })
    const shape = { records: 1, recordBytes: 100, acks: 1, burst: 500, seconds: 5 }
    const measured = await generate({ ...target, ...shape, kind: 'beside-idle', connections })
    const { grownMegabytes = Number.NaN, aloneP99Us = Number.NaN, p99Us = Number.NaN } = measured
    grown.push(grownMegabytes)
    ratios.push(p99Us / aloneP99Us)
    const line = { name: 'idle-connections', round, connections, grownMegabytes, aloneP99Us, p99Us }
    process.stdout.write(`${JSON.stringify(line)}\n`)
  } finally {
    await server.stop()
  }
}
const isHeld = median(grown) < 200 && median(ratios) <= 1.5
process.stdout.write(
  `${JSON.stringify({ name: 'idle-connections', grownMegabytes: median(grown), p99Ratio: median(ratios), isHeld })}\n`,
)
process.exit(isHeld ? 0 : 1)

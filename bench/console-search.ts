/**
 * node bench/console-search.ts [--rounds 5] [--main FILE] [--node-options=FLAGS] [SEARCH…]
 * Searches 200,000 JSON orders of 300 bytes in three partitions through the console of a node, step
 * by step as its page does. Prints the first time, and the medians of the time and of the node's
 * processor time. The searches are text, words, accent, field and number. Linux only.
 */
import { equal } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { freePort } from '../compat-tests/servers/readiness.ts'
import { searchConsole } from './console-client.ts'
import { median, printLine, processorMs, temporaryFolder } from './measuring.ts'
import { writeOrders } from './orders.ts'
import { startOttla } from './processes.ts'

const RECORDS = 200_000
/** Each search with the number of its finds. The topic has each order twice. */
const SEARCHES: readonly (readonly [name: string, Record<string, string>, found: number])[] = [
  ['text', { search: 'ORDER-1000007' }, 2],
  ['words', { search: '"id": "order-1000007"' }, 2],
  ['accent', { search: 'Renée' }, 0],
  ['field', { field: 'id', is: 'eq', value: 'order-1000007' }, 2],
  ['number', { field: 'items.price', is: 'gt', value: '500' }, 0],
]

const { values: options, positionals: names } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '5' },
    main: { type: 'string', default: fileURLToPath(new URL('../dist/main.js', import.meta.url)) },
    'node-options': { type: 'string', default: '' },
  },
})

const [folder, port] = [temporaryFolder('search'), await freePort()]
const server = await startOttla({
  main: options.main,
  nodeOptions: options['node-options'].split(' ').filter((word) => word !== ''),
  settings: { 'ottla.console.port': String(port), 'num.partitions': '3' },
})
try {
  const file = join(folder, 'orders')
  writeOrders(file)
  const produce = ['produce', 'orders', file, '-K', '\t', '-b', `${server.host}:${server.port}`]
  for (let time = 0; time < 2; time++) {
    execFileSync(process.execPath, [options.main, ...produce], { stdio: 'pipe' })
  }
  const url = `http://${server.host}:${port}/api/topics/orders/records`
  for (const [name, query, found] of SEARCHES) {
    if (names.length > 0 && !names.includes(name)) continue
    const times: number[] = []
    const processorTimes: number[] = []
    for (let round = 0; round < Number(options.rounds); round++) {
      const [startMs, startProcessorMs] = [performance.now(), processorMs(server.pid)]
      const result = await searchConsole(url, query)
      times.push(performance.now() - startMs)
      processorTimes.push(processorMs(server.pid) - startProcessorMs)
      equal(result.found, found)
      equal(result.scanned, RECORDS)
    }
    printLine({ name, firstMs: times[0], ms: median(times), processorMs: median(processorTimes) })
  }
} finally {
  await server.stop()
  rmSync(folder, { recursive: true })
}

/**
 * tsx bench/compose-start.ts [--rounds 15] Measures the time from the call of `ottla run --compose`
 * until its program runs, for three brokers around a ZooKeeper, a topic and a registry. The
 * baseline is `ottla run --nodes 3` with the same topic and registry.
 */
import { execFileSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { median, printLine, temporaryFolder } from './measuring.ts'

const { values: options } = parseArgs({ options: { rounds: { type: 'string', default: '15' } } })
const main = fileURLToPath(new URL('../dist/main.js', import.meta.url))

const brokerOf = (id: number) => `
  kafka-${id}:
    image: confluentinc/cp-kafka
    ports: [9092]
    environment:
      KAFKA_BROKER_ID: ${id}
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-${id}:29092,HOST://localhost:9092
      KAFKA_CREATE_TOPICS: orders:3:3`
const FILE = `services:${[1, 2, 3].map(brokerOf).join('')}
  registry: {image: confluentinc/cp-schema-registry, ports: [8081]}
`

/** The program prints when its process began, so that neither its start nor the stop counts. */
function readyMs(...given: string[]): number {
  const program = [process.execPath, '-p', 'performance.timeOrigin']
  const argv = [main, 'run', '--log-level', 'silent', ...given, '--', ...program]
  const began = Date.now()
  return Number(execFileSync(process.execPath, argv, { encoding: 'utf8' })) - began
}

const folder = temporaryFolder('compose')
const path = join(folder, 'compose.yaml')
writeFileSync(path, FILE)
readyMs('--compose', path) // fills the compile cache, which a new installation does not have
const rounds = Array.from({ length: Number(options.rounds) }, () => ({
  compose: readyMs('--compose', path),
  nodes: readyMs('--nodes', '3', '--with', 'registry', '-t', 'orders:3'),
}))
rmSync(folder, { recursive: true })
const composeMs = median(rounds.map(({ compose }) => compose))
const nodesMs = median(rounds.map(({ nodes }) => nodes))
printLine({
  name: 'compose-start',
  composeMs: Math.round(composeMs),
  slowestMs: Math.round(Math.max(...rounds.map(({ compose }) => compose))),
  nodesMs: Math.round(nodesMs),
  ratio: composeMs / nodesMs,
})

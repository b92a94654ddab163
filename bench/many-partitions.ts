/**
 * node bench/many-partitions.ts [--partitions N] [--topics N] [--set KEY=VALUE]… [--cpu-prof
 * DIR] Measures three nodes on this machine with three replicas per partition: the time until all
 * replicas are in sync after creation and after a clean restart, the time until all partitions have
 * leaders after the node with the most leaders dies, and what each step costs the nodes.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { rmSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { Kafka, logLevel } from 'kafkajs'
import type { ClusterStatus } from '../src/cli/local-cluster/cluster-status.ts'
import type { NodeView } from '../src/cli/local-cluster/node-process.ts'
import { RemoteControl } from '../src/cli/local-cluster/remote-control.ts'
import { NodeDisk } from '../src/env/node/disk/disk.ts'
import { pause, processorMs, residentMegabytes, temporaryFolder } from './measuring.ts'
import { stopped } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    partitions: { type: 'string', default: '10000' },
    topics: { type: 'string', default: '100' },
    /** Folder for the processor profiles of the nodes. */
    'cpu-prof': { type: 'string' },
    folder: { type: 'string' },
    /** Broker settings as KEY=VALUE. */
    set: { type: 'string', multiple: true, default: [] },
  },
})
const partitions = Number(options.partitions)
const topics = Number(options.topics)
const folder = options.folder ?? temporaryFolder('many-partitions')
const TOPICS_AT_ONCE = 10
const MAX_STEP_MS = 900_000
const main = fileURLToPath(new URL('../dist/main.js', import.meta.url))

class Nodes {
  readonly #process: ChildProcess

  constructor() {
    const profiles = options['cpu-prof']
    // The nodes are child processes and inherit these options.
    const profiled = profiles === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profiles}`]
    const settings = options.set.flatMap((setting) => ['--set', setting])
    const command = [main, 'cluster', '--base-port', '0', '--data-dir', folder, ...settings]
    this.#process = spawn(process.execPath, [...profiled, ...command], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
  }

  /** Resolves to the addresses for clients. */
  async ready(): Promise<string[]> {
    const { stdout } = this.#process
    if (stdout === null) throw new Error('the cluster has no output')
    for await (const line of createInterface(stdout)) {
      const [, addresses] = /ready after \d+ ms: (\S+)/.exec(line) ?? []
      if (addresses !== undefined) return addresses.split(',')
    }
    throw new Error(`the cluster did not start; its logs are in ${folder}`)
  }

  async stop(): Promise<void> {
    this.#process.stdout?.resume()
    await stopped(this.#process)
  }

  /** Connects to the supervisor of the running cluster. */
  get control(): RemoteControl {
    return new RemoteControl(new NodeDisk(), folder)
  }

  async until(isReached: (view: NodeView) => boolean): Promise<ClusterStatus> {
    const deadlineMs = performance.now() + MAX_STEP_MS
    for (;;) {
      const status = await this.control.status()
      if (status.view !== undefined && isReached(status.view)) return status
      if (performance.now() > deadlineMs) throw new Error(JSON.stringify(status))
      await pause(100)
    }
  }
}

/** Returns the highest memory use of any node, and the processor time of all. */
function costOf({ nodes }: ClusterStatus): { residentMB: number; cpuSeconds: number } {
  const pids = nodes.flatMap(({ pid }) => pid ?? [])
  return {
    residentMB: Math.round(Math.max(0, ...pids.map(residentMegabytes))),
    cpuSeconds: Math.round(pids.reduce((sum, pid) => sum + processorMs(pid), 0) / 1_000),
  }
}

async function measured(step: string, work: () => Promise<ClusterStatus>): Promise<void> {
  const startMs = performance.now()
  const status = await work()
  const seconds = Math.round((performance.now() - startMs) / 100) / 10
  console.log(JSON.stringify({ step, seconds, ...costOf(status) }))
}

const unfenced = ({ brokers }: NodeView) => brokers.filter(({ isFenced }) => !isFenced).length

function isWhole(view: NodeView): boolean {
  const inSync = Object.values(view.inSync).reduce((sum, count) => sum + count, 0)
  const { partitions: known, leading } = view
  return unfenced(view) === 3 && known >= partitions && !leading[-1] && inSync === known
}

async function createTopics(brokers: string[]): Promise<void> {
  const admin = new Kafka({ brokers, logLevel: logLevel.NOTHING, requestTimeout: 300_000 }).admin()
  await admin.connect()
  const numPartitions = Math.ceil(partitions / topics)
  let missing = Array.from({ length: topics }, (_, index) => `topic-${index}`)
  while (missing.length > 0) {
    const some = missing.slice(0, TOPICS_AT_ONCE)
    try {
      await admin.createTopics({
        waitForLeaders: false,
        timeout: 300_000,
        topics: some.map((topic) => ({ topic, numPartitions, replicationFactor: 3 })),
      })
    } catch (error) {
      // The active controller may have changed meanwhile.
      console.error(`some topics are created again: ${error}`)
      await pause(1_000)
    }
    const known = new Set(await admin.listTopics())
    missing = missing.filter((topic) => !known.has(topic))
  }
  await admin.disconnect()
}

let nodes = new Nodes()
try {
  const addresses = await nodes.ready()
  await measured('create, all in sync', async () => {
    await createTopics(addresses)
    return nodes.until(isWhole)
  })
  await measured('stop', async () => {
    const before = await nodes.control.status()
    await nodes.stop()
    return { ...before, nodes: [] }
  })
  nodes = new Nodes()
  await measured('start, all in sync', async () => {
    await nodes.ready()
    return nodes.until(isWhole)
  })
  await measured('kill -9 of one node, all led', async () => {
    const { view } = await nodes.control.status()
    const leads = (id: number) => view?.leading[id] ?? 0
    const busiest = [0, 1, 2].toSorted((one, other) => leads(other) - leads(one))[0] ?? 0
    await nodes.control.act('kill', busiest)
    return nodes.until((seen) => unfenced(seen) === 2 && !seen.leading[-1])
  })
} finally {
  await nodes.stop()
  if (options.folder === undefined) rmSync(folder, { recursive: true, force: true })
}

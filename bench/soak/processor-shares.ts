// Which processes of a soak use the processors. If latency rises, this shows whose work has grown.
import { readFileSync } from 'node:fs'
import { descendantsOf } from '../../test/process-tree.ts'
import { processorMsIn } from '../measuring.ts'
import { periodsOf, type Sample } from './verdict.ts'

export interface ProcessorSample {
  /** The processor time since the last sample, by node and script. */
  readonly processorMs: Readonly<Record<string, number>>
}

let lastMs = new Map<number, number>()

export function scriptOf(pid: number): string {
  return /([\w-]+)\.js/.exec(readFileSync(`/proc/${pid}/cmdline`, 'utf8'))![1]!
}

/** Takes the ids of the nodes' processes. What a process uses after its last sample is missing. */
export function sampleProcessors(nodePids: readonly number[]): ProcessorSample {
  const [before, processorMs] = [lastMs, {} as Record<string, number>]
  lastMs = new Map()
  const add = (pid: number, nameOf: () => string) => {
    try {
      const [name, ms] = [nameOf(), processorMsIn(readFileSync(`/proc/${pid}/stat`, 'utf8'))]
      lastMs.set(pid, ms)
      processorMs[name] = (processorMs[name] ?? 0) + ms - (before.get(pid) ?? 0)
    } catch {
      // It has ended.
    }
  }
  add(process.pid, () => 'the clients')
  for (const [index, nodePid] of nodePids.entries()) {
    const node = index === 0 ? 'node 1' : 'nodes 2 and 3'
    for (const pid of [nodePid, ...descendantsOf(nodePid)])
      add(pid, () => `${node} ${scriptOf(pid)}`)
  }
  return { processorMs }
}

/** Returns each name with its percentage of a core, in the early and in the late period. */
export function processorShares(samples: readonly (Sample & ProcessorSample)[]) {
  const names = new Set(samples.flatMap(({ processorMs }) => Object.keys(processorMs)))
  const periodMs = (1000 * samples.at(-1)!.seconds) / 6
  return [...names]
    .sort()
    .map((name) => [
      name,
      ...periodsOf(samples).map((period) =>
        period.reduce(
          (sum, { processorMs }) => sum + (100 * (processorMs[name] ?? 0)) / periodMs,
          0,
        ),
      ),
    ])
}

// CPU time to the microsecond. The 10 ms steps of /proc are too coarse for small inputs.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { dlopen } from 'node:ffi'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import { until } from '../../compat-tests/servers/until.ts'
import { descendantsOf } from '../../test/process-tree.ts'
import { pause, processorMsIn } from '../measuring.ts'

const [PR_SET_CHILD_SUBREAPER, RUSAGE_CHILDREN, WNOHANG] = [36, -1, 1]
/** The fields of /proc/PID/stat with the time of children that have ended. */
const ENDED_CHILDREN = 13
/** A server is at rest when it uses less than a tenth of a core for so long. */
const REST_MS = 30
const MAX_RESTS = 30
const COMMAND_TIMEOUT_MS = 120_000

const { functions: libc } = dlopen(null, {
  clock_gettime: { arguments: ['i32', 'pointer'], return: 'i32' },
  getrusage: { arguments: ['i32', 'pointer'], return: 'i32' },
  prctl: { arguments: ['i32', 'u64'], return: 'i32' },
  waitpid: { arguments: ['i32', 'pointer', 'i32'], return: 'i32' },
})
// A worker that outlives its command becomes a child of this process, so its time is not lost.
libc.prctl(PR_SET_CHILD_SUBREAPER, 1n)

/** Of a process with all its threads, and of its children that have ended. */
function processMs(pid: number): number {
  const time = new BigInt64Array(2)
  // This is the clock that clock_getcpuclockid(3) returns.
  if (libc.clock_gettime((~pid << 3) | 2, time) !== 0) throw new Error(`process ${pid} has ended`)
  const endedMs = processorMsIn(readFileSync(`/proc/${pid}/stat`, 'utf8'), ENDED_CHILDREN)
  return Number(time[0]) * 1e3 + Number(time[1]) / 1e6 + endedMs
}

function treeMs(pid: number): number {
  for (;;) {
    const below = descendantsOf(pid)
    try {
      return below.reduce((sum, each) => sum + processMs(each), processMs(pid))
    } catch (error) {
      // The time of a child that has just ended has moved to its parent.
      if (`${descendantsOf(pid)}` === `${below}`) throw error
    }
  }
}

/** The CPU time of servers and all below them for `work`, and for what it leaves them to do. */
export async function serverMs(
  servers: readonly { readonly pid: number }[],
  work: () => Promise<unknown>,
): Promise<number> {
  const usedMs = () => servers.reduce((sum, { pid }) => sum + treeMs(pid), 0)
  const usedUntilRestMs = async () => {
    for (let rests = 1; ; rests++) {
      const soFarMs = usedMs()
      await pause(REST_MS)
      if (usedMs() - soFarMs < REST_MS / 10 || rests === MAX_RESTS) return soFarMs
    }
  }
  await usedUntilRestMs()
  const beforeMs = usedMs()
  await work()
  return (await usedUntilRestMs()) - beforeMs
}

/** The same for this process. */
export const ownMs = (work: () => Promise<unknown>) => serverMs([process], work)

/** The CPU time of this process alone, without the servers that it has started. */
export function loopMs(work: () => void): number {
  const before = process.cpuUsage()
  work()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1000
}

function endedChildrenMs(): number {
  const usage = new BigInt64Array(18)
  libc.getrusage(RUSAGE_CHILDREN, usage)
  return Number(usage[0]! + usage[2]!) * 1e3 + Number(usage[1]! + usage[3]!) / 1e3
}

/** Runs a command with its output in a file. Resolves to its CPU time, with that of its workers. */
export async function commandMs(words: readonly string[], outputFile: string): Promise<number> {
  const [program = '', ...rest] = words
  const children = () =>
    readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8').match(/\d+/g) ?? []
  const [others, beforeMs] = [new Set(children()), endedChildrenMs()]
  const output = openSync(outputFile, 'w')
  const child = spawn(program, rest, {
    // Other variables could configure Ottla or Node.
    env: { PATH: process.env['PATH'] },
    stdio: ['ignore', output, 'pipe'],
    timeout: COMMAND_TIMEOUT_MS,
  })
  closeSync(output)
  const [errors, [code]] = await Promise.all([text(child.stderr!), once(child, 'exit')])
  if (code !== 0) throw new Error(`${words.join(' ')} has ended with ${code}: ${errors}`)
  for (const pid of children().filter((each) => !others.has(each))) {
    await until('a worker ends', () => libc.waitpid(Number(pid), 0n, WNOHANG) !== 0)
  }
  return endedChildrenMs() - beforeMs
}

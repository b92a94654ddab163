// Accounts for the time of a Produce request of 16 KB in the row 16k-12, by the system calls of the
// broker. It prints means in µs, which add up. It needs perf, root and Linux on x64.
//   node bench/request-time.ts
import { execFile } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { parseContender, startContender } from './contenders.ts'
import { rowsNamed } from './kafka-rows.ts'
import { pause, printLine, temporaryFolder } from './measuring.ts'
import { OrderClients } from './order-clients.ts'
import { countRecords, createTopic } from './topics.ts'

const [READ, WRITE, PWRITE, WRITEV, PWRITEV] = [0, 1, 18, 20, 296]
const BATCH_BYTES = 16_200
const IN_FLIGHT = 5
/** The write-ahead log has its full size after this time. */
const WARM_SECONDS = 12
const TRACED_SECONDS = 8
const LINE = /^\s*(\d+)\s+([\d.]+):\s+NR (\d+) (?:\((\w+), |= (-?\d+))/

interface Call {
  readonly thread: number
  readonly number: number
  readonly descriptor: number
  readonly startUs: number
  endUs: number
  result: number
}

/** Returns the calls of a process, in the order of their starts. */
async function trace(pid: number): Promise<Call[]> {
  const folder = temporaryFolder('trace')
  const file = join(folder, 'perf.data')
  const perf = (words: string[]) => promisify(execFile)('perf', words, { maxBuffer: 2 ** 29 })
  const events = ['-e', 'raw_syscalls:*', '-m', '4096', '-p', `${pid}`]
  await perf(['record', '-o', file, ...events, 'sleep', `${TRACED_SECONDS}`])
  const { stdout } = await perf(['script', '-i', file, '-F', 'tid,time,trace'])
  rmSync(folder, { recursive: true })
  const calls: Call[] = []
  const latest = new Map<string, Call>()
  for (const line of stdout.split('\n')) {
    const [, thread, seconds, number, first, result] = LINE.exec(line) ?? []
    if (thread === undefined) continue
    const us = Number(seconds) * 1e6
    if (first === undefined) {
      Object.assign(latest.get(thread) ?? {}, { endUs: us, result: Number(result) })
      continue
    }
    const call = { thread: +thread, number: +number!, descriptor: Number.parseInt(first, 16) }
    calls.push({ ...call, startUs: us, endUs: us, result: 0 })
    latest.set(thread, calls.at(-1)!)
  }
  return calls
}

/** Returns the times of each request: read, segment, frame and response, with starts and ends. */
function requestsIn(calls: readonly Call[], pid: number): number[][] {
  const socket = calls.find((call) => call.number === READ && call.result > 10_000)!.descriptor
  const answered: number[][] = []
  let [written, framed]: [number[][], number[][]] = [[], []]
  let readUs = Number.NaN
  for (const { thread, number, descriptor, startUs, endUs, result } of calls) {
    const batches = Math.round(result / BATCH_BYTES)
    if (number === READ && descriptor === socket && result > 0) readUs = startUs
    // A frame that begins a file or makes it grow is written in another way, and is left out.
    else if (number === PWRITEV) written = []
    else if (number === PWRITE && thread === pid) {
      for (let count = 0; count < batches; count++) written.push([readUs, startUs, endUs])
    } else if (number === PWRITE && result % 4096 === 0) {
      framed.push(...written.splice(0, batches).map((times) => [...times, startUs, endUs]))
    } else if ((number === WRITE || number === WRITEV) && descriptor === socket) {
      const isStored = (times: number[]) => times[4]! <= startUs
      answered.push(...framed.filter(isStored).map((times) => [...times, endUs]))
      framed = framed.filter((times) => !isStored(times))
    }
  }
  return answered.filter(([first]) => !Number.isNaN(first))
}

const [row] = rowsNamed(['16k-12'])
const cluster = await startContender(parseContender('sync'), 1)
try {
  const { address, nodes } = cluster
  const { pid } = nodes[0]!
  createTopic(cluster, 'traced', row!.partitions)
  await countRecords(cluster, 'traced')
  const seconds = WARM_SECONDS + TRACED_SECONDS + 2
  const target = { address, topic: 'traced', seconds, maxRecords: Number.MAX_SAFE_INTEGER }
  const [, calls] = await Promise.all([
    new OrderClients().send(row!.client, target),
    pause(1_000 * WARM_SECONDS).then(() => trace(pid)),
  ])
  const requests = requestsIn(calls, pid)
  const mean = (from: number, to: number) =>
    requests.reduce((sum, times) => sum + times[to]! - times[from]!, 0) / requests.length
  const cycleUs = (IN_FLIGHT * (requests.at(-1)![0]! - requests[0]![0]!)) / requests.length
  printLine({
    requests: requests.length,
    readAndCheck: mean(0, 1),
    writeToSegment: mean(1, 2),
    waitForFrame: mean(2, 3),
    storeFrame: mean(3, 4),
    respond: mean(4, 5),
    outsideBroker: cycleUs - mean(0, 5),
  })
} finally {
  await cluster.stop()
}
process.exit()

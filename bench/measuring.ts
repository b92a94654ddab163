import {
  closeSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { descendantsOf } from '../test/process-tree.ts'
import type { Measured } from './load.ts'

/** The measured period of a load, with the processor time that generator and server used in it. */
export class Stretch {
  readonly #pid: number
  readonly #beganMs = performance.now()
  readonly #ownBefore = process.cpuUsage()
  readonly #serverBeforeMs: number
  #lastBeatMs = performance.now()
  #spinGapMs = 0
  readonly #beat = setInterval(() => this.#beats(), 5)

  constructor(pid: number) {
    this.#pid = pid
    this.#serverBeforeMs = processorMs(pid)
  }

  end(
    requests: number,
  ): Pick<
    Measured,
    'generatorCores' | 'serverCores' | 'serverUsPerRequest' | 'spinGapMs' | 'requestsPerSecond'
  > {
    const elapsedMs = performance.now() - this.#beganMs
    const own = process.cpuUsage(this.#ownBefore)
    const serverMs = processorMs(this.#pid) - this.#serverBeforeMs
    clearInterval(this.#beat)
    return {
      requestsPerSecond: (requests / elapsedMs) * 1000,
      generatorCores: (own.user + own.system) / 1000 / elapsedMs,
      serverCores: serverMs / elapsedMs,
      serverUsPerRequest: (serverMs * 1000) / requests,
      spinGapMs: this.#spinGapMs,
    }
  }

  #beats(): void {
    const now = performance.now()
    this.#spinGapMs = Math.max(this.#spinGapMs, now - this.#lastBeatMs - 5)
    this.#lastBeatMs = now
  }
}

/** Returns the processor time that a process has used, with all below it, in steps of 10 ms. */
export function processorMs(pid: number): number {
  // Fields 13 and 14 have the time of children that have ended.
  return sumOver(pid, 'stat', (stat) => processorMsIn(stat) + processorMsIn(stat, 13))
}

/** A node is several processes: the broker, its services and their workers. */
function sumOver(pid: number, file: string, figureIn: (text: string) => number): number {
  if (pid === 0) return 0
  let sum = figureIn(readFileSync(`/proc/${pid}/${file}`, 'utf8'))
  for (const each of descendantsOf(pid)) {
    try {
      sum += figureIn(readFileSync(`/proc/${each}/${file}`, 'utf8'))
    } catch {
      // It has just ended.
    }
  }
  return sum
}

/** Returns the part of that time that the compiler threads of a JVM have used. */
export function jitCompilerMs(pid: number): number {
  let ms = 0
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    try {
      const stat = readFileSync(`/proc/${pid}/task/${thread}/stat`, 'utf8')
      if (/\(C[12] Compiler/.test(stat)) ms += processorMsIn(stat)
    } catch (error) {
      const hasEnded = ['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')
      if (!hasEnded) throw error
    }
  }
  return ms
}

export function processorMsIn(stat: string, first = 11): number {
  const fields = stat.split(') ')[1]!.split(' ')
  return (Number(fields[first]) + Number(fields[first + 1])) * 10
}

/** Of a process and all below it. Pages that they share, such as the code of Node, count once. */
export function residentMegabytes(pid: number): number {
  const kibibytes = (name: string) => (status: string) =>
    Number(new RegExp(`${name}:\\s+(\\d+)`).exec(status)?.[1] ?? 0)
  if (pid === 0) return 0
  const own = readFileSync(`/proc/${pid}/status`, 'utf8')
  const shared = kibibytes('VmRSS')(own) - kibibytes('RssAnon')(own)
  return (shared + sumOver(pid, 'status', kibibytes('RssAnon'))) / 1024
}

export class Latencies {
  #valuesUs = new Float64Array(1 << 16)
  #count = 0

  add(ms: number): void {
    if (this.#count === this.#valuesUs.length) {
      const grown = new Float64Array(this.#count * 2)
      grown.set(this.#valuesUs)
      this.#valuesUs = grown
    }
    this.#valuesUs[this.#count++] = ms * 1000
  }

  get count(): number {
    return this.#count
  }

  percentiles(): { p50Us: number; p99Us: number } {
    const sorted = this.#valuesUs.subarray(0, this.#count).sort()
    const at = (share: number) =>
      sorted[Math.min(this.#count - 1, Math.floor(this.#count * share))] ?? Number.NaN
    return { p50Us: at(0.5), p99Us: at(0.99) }
  }
}

/**
 * Calls `act` `rate` times per second with the time at which each call was due. Returns a function
 * that stops it.
 */
export function paced(rate: number, act: (intendedAt: number) => void): () => void {
  const begin = performance.now()
  let count = 0
  let running = true
  const turn = () => {
    if (!running) return
    const due = Math.floor(((performance.now() - begin) * rate) / 1000)
    while (count < due) act(begin + (++count * 1000) / rate)
    setImmediate(turn)
  }
  turn()
  return () => {
    running = false
  }
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}

export async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setImmediate(resolve))
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b)
  const middle = (sorted.length - 1) / 2
  return (sorted[Math.floor(middle)]! + sorted[Math.ceil(middle)]!) / 2
}

export function progress(text: string): void {
  process.stderr.write(`[${(performance.now() / 60_000).toFixed(1)} min] ${text}\n`)
}

/** Prints a line of JSON, in which fractions are rounded to four digits. */
export function printLine(fields: Record<string, string | number | undefined>): void {
  const rounded = Object.entries(fields).map(([key, value]) => [
    key,
    typeof value === 'number' && !Number.isInteger(value) ? Number(value.toPrecision(4)) : value,
  ])
  process.stdout.write(`${JSON.stringify(Object.fromEntries(rounded))}\n`)
}

/** Creates a folder for data in `OTTLA_BENCH_DIR` or the system's temporary folder. */
export function temporaryFolder(name: string): string {
  return mkdtempSync(join(process.env['OTTLA_BENCH_DIR'] ?? tmpdir(), `ottla-${name}-`))
}

/**
 * Allocates and frees page cache right before a load that writes. On a virtual machine, freed
 * memory soon returns to the host, and writing to new pages would dominate the measurement.
 */
export function warmPageCache(megabytes = 1200): void {
  const directory = temporaryFolder('warm')
  const file = openSync(join(directory, 'scratch'), 'w')
  const block = Buffer.alloc(4 * 1024 * 1024, 1)
  for (let written = 0; written < megabytes * 1e6; written += block.length) writeSync(file, block)
  closeSync(file)
  rmSync(directory, { recursive: true })
}

// Stores a page at the rate of live traffic, without a broker. Its latency during a turn is what the
// device allows any program that waits for it.
import { once } from 'node:events'
import { closeSync, constants, openSync, rmSync, writeFileSync, writeSync } from 'node:fs'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'

const PERIOD_MS = 5
const PAGE_BYTES = 4096

interface Control {
  readonly file: string
  readonly seconds: number
}

/** Resolves to the p99 in ms from the time at which a write was due until it is durable. */
export async function deviceP99Ms(control: Control): Promise<number> {
  const [p99Ms] = await once(new Worker(import.meta.filename, { workerData: control }), 'message')
  return p99Ms
}

function measure({ file, seconds }: Control): number {
  const count = (seconds * 1000) / PERIOD_MS
  writeFileSync(file, Buffer.alloc(PAGE_BYTES), { flush: true })
  const descriptor = openSync(file, constants.O_WRONLY | constants.O_DIRECT | constants.O_DSYNC)
  // A resizable buffer is aligned, as a direct write needs it.
  const page = new Uint8Array(new ArrayBuffer(PAGE_BYTES, { maxByteLength: PAGE_BYTES }))
  const sleeper = new Int32Array(new SharedArrayBuffer(4))
  const beganMs = performance.now()
  const latenciesMs: number[] = []
  const dueMs = () => beganMs + latenciesMs.length * PERIOD_MS
  while (latenciesMs.length < count) {
    Atomics.wait(sleeper, 0, 0, dueMs() - performance.now())
    const startMs = performance.now()
    writeSync(descriptor, page, 0, PAGE_BYTES, 0)
    const endMs = performance.now()
    // As in a broker, one write serves all that was due when it began.
    do latenciesMs.push(endMs - dueMs())
    while (dueMs() <= startMs)
  }
  closeSync(descriptor)
  rmSync(file)
  return latenciesMs.sort((a, b) => a - b)[Math.floor(0.99 * latenciesMs.length)]!
}

if (!isMainThread) parentPort!.postMessage(measure(workerData))

/**
 * node bench/cold-starts.ts [--count 1000] Repeatedly starts and stops the broker while all cores
 * are busy. Each time it must listen, answer a client and stop cleanly. Half of the starts use the
 * data of the previous one.
 */
import { spawn } from 'node:child_process'
import { rmSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import { median, temporaryFolder } from './measuring.ts'
import { startOttla } from './processes.ts'

const { values: options } = parseArgs({ options: { count: { type: 'string', default: '1000' } } })
const count = Number(options.count)

const hogs = Array.from({ length: availableParallelism() }, () =>
  spawn(process.execPath, ['-e', 'for (;;) {}'], { stdio: 'ignore' }),
)
const times: number[] = []
let failures = 0
let folder = temporaryFolder('cold')
for (let start = 0; start < count; start++) {
  if (start % 2 === 0) {
    rmSync(folder, { recursive: true, force: true })
    folder = temporaryFolder('cold')
  }
  const began = performance.now()
  try {
    const server = await startOttla({ folder })
    times.push(performance.now() - began)
    await server.ready()
    const exitCode = await server.stop()
    if (exitCode !== 0) throw new Error(`it ended with ${exitCode}`)
  } catch (error) {
    failures++
    process.stdout.write(`start ${start}: ${error instanceof Error ? error.message : error}\n`)
  }
}
for (const hog of hogs) hog.kill('SIGKILL')
rmSync(folder, { recursive: true, force: true })
const medianMs = Math.round(median(times))
process.stdout.write(`${JSON.stringify({ name: 'cold-starts', count, failures, medianMs })}\n`)
process.exit(failures === 0 ? 0 : 1)

// Loaded into every process of a soak. Whenever the file `collect` changes, the broker and the
// services of node 1 collect all garbage, and store the megabytes that remain on their heaps. They
// also add a line to memory.jsonl that tells what their memory consists of. If the file has a name in
// it, they write a heap snapshot under that name.
const { appendFileSync, readFileSync, renameSync, watchFile, writeFileSync } = require('node:fs')
const { basename } = require('node:path')
const { isMainThread } = require('node:worker_threads')

/** Returns the bytes that malloc has given out, and those that it keeps for later. It needs glibc. */
function mallocBytes() {
  const { cFunctions } = require('../../src/env/node/libc.ts')
  // On x64, a function returns a large struct through a pointer before its arguments.
  if (process.arch !== 'x64') return {}
  const info = new BigUint64Array(10)
  cFunctions({ mallinfo2: { arguments: ['pointer'] } }).mallinfo2(info)
  const [, , , , mapped, , , used, free] = Array.from(info, Number)
  return { mallocUsed: used + mapped, mallocFree: free }
}

if (isMainThread && process.argv[1]?.endsWith('main.js') && process.cwd().endsWith('node-1')) {
  const folder = process.env.SOAK_FOLDER
  const file = `${folder}/heap-${process.pid}`
  watchFile(`${folder}/collect`, { interval: 500, persistent: false }, () => {
    const v8 = require('node:v8')
    v8.setFlagsFromString('--expose-gc')
    globalThis.gc ??= require('node:vm').runInNewContext('gc')
    globalThis.gc()
    const usage = process.memoryUsage()
    writeFileSync(`${file}.new`, String(usage.heapUsed / 2 ** 20))
    renameSync(`${file}.new`, file)
    const code = v8.getHeapCodeStatistics().code_and_metadata_size
    const line = { script: basename(process.argv[1]), seconds: process.uptime(), ...usage, code }
    appendFileSync(`${folder}/memory.jsonl`, `${JSON.stringify({ ...line, ...mallocBytes() })}\n`)
    const name = readFileSync(`${folder}/collect`, 'utf8')
    if (name) v8.writeHeapSnapshot(`${folder}/${basename(line.script, '.js')}-${name}.heapsnapshot`)
  })
}

// Is loaded into a broker and the process of its services. At SIGUSR2, the process collects garbage
// and writes the bytes of its heap to a temporary file.
const { writeFileSync } = require('node:fs')
const { tmpdir } = require('node:os')

process.on('SIGUSR2', () => {
  globalThis.gc()
  writeFileSync(`${tmpdir()}/ottla-heap-${process.pid}`, String(process.memoryUsage().heapUsed))
})

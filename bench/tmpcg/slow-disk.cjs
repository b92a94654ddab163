// Limits the large writes of a node to 60 MB/s.
const fs = require('node:fs')

const BYTES_PER_MS = 60_000
const { writev, write } = fs
let freeAtMs = 0

function inTurn(sizeBytes, run) {
  freeAtMs = Math.max(freeAtMs, performance.now()) + sizeBytes / BYTES_PER_MS
  setTimeout(run, freeAtMs - performance.now())
}

fs.writev = (file, chunks, ...rest) =>
  inTurn(
    chunks.reduce((sum, { length }) => sum + length, 0),
    () => writev(file, chunks, ...rest),
  )
fs.write = (file, chunk, ...rest) => inTurn(chunk.length, () => write(file, chunk, ...rest))

// This preload gives a node a disk on which each sync takes a fixed time and makes nothing durable.
// It leaves two files in the working directory, which can be read after the process has ended:
// `syncs` grows by a byte when a sync is asked for, and `exit-code` says how the process ended.
const fs = require('node:fs')
const { syncBuiltinESMExports } = require('node:module')
const { isMainThread } = require('node:worker_threads')

const { syncMs, isSerial } = JSON.parse(process.env.MODELLED_DISK)
const tally = fs.openSync('syncs', 'a')
let lastEnd = 0

/** A timer of a busy process can fire a millisecond early, so it is set again if necessary. */
function finishAt(end, callback) {
  const leftMs = () => Math.round(end - performance.now())
  setTimeout(() => (leftMs() > 0 ? finishAt(end, callback) : callback(null)), Math.max(1, leftMs()))
}

function sync(_descriptor, callback) {
  fs.writeSync(tally, '.')
  lastEnd = syncMs + Math.max(performance.now(), isSerial ? lastEnd : 0)
  finishAt(lastEnd, callback)
}
fs.fsync = sync
fs.fdatasync = sync

// A write with O_DSYNC would be durable without a sync, and would escape the model.
const { openSync } = fs
fs.openSync = (path, flags, mode) => {
  if (typeof flags === 'number' && flags & fs.constants.O_DSYNC) {
    throw Object.assign(new Error('the modelled disk has no O_DSYNC'), { code: 'EINVAL' })
  }
  return openSync(path, flags, mode)
}
syncBuiltinESMExports()

if (isMainThread) process.on('exit', (code) => fs.writeFileSync('exit-code', `${code}`))

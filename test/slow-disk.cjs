// Makes the disk of a real process hang: `OTTLA_TEST_HANG=FILE node --require slow-disk.cjs …`.
//
// While FILE exists, no sync returns, and neither does a write to a file opened with O_DSYNC, which
// is how the write-ahead log stores most frames (`DiskFile.overwrite`). If FILE contains `writes`,
// then writing, creating, renaming and truncating hang too, as on a file system whose journal is
// full. Each call that hangs occupies its thread, like a real one, and adds a line to FILE.calls.
const { execFileSync } = require('node:child_process')
const fs = require('node:fs')

const marker = process.env.OTTLA_TEST_HANG
const real = { ...fs }
const POLL_MS = 10
const { O_CREAT, O_DSYNC } = fs.constants

// A thread of Node's pool is occupied by letting it read from an empty pipe.
const pipePath = `${marker}.${require('node:crypto').randomUUID()}`
execFileSync('mkfifo', [pipePath])
const pipe = fs.openSync(pipePath, 'r+')
fs.unlinkSync(pipePath)
const calls = fs.openSync(`${marker}.calls`, 'a')
let waiting = 0

function release() {
  real.writeSync(pipe, Buffer.alloc(waiting))
  waiting = 0
}
setInterval(() => waiting > 0 && !hangs('sync') && release(), POLL_MS).unref()
process.on('exit', release)

function hangs(kind) {
  const stats = kind && fs.statSync(marker, { throwIfNoEntry: false })
  return Boolean(stats) && (kind === 'sync' || stats.size === 'writes'.length)
}

function inPool(name) {
  real.writeSync(calls, `${name}\n`)
  waiting++
  return new Promise((resolve) => real.read(pipe, Buffer.alloc(1), 0, 1, null, resolve))
}

/** The first start after a build stores compiled code. That is on another disk. */
const isData = (path) => !String(path).includes('.compile-cache')

/** The flags of each descriptor that `openSync` has returned. */
const flagsOf = new Map()
fs.openSync = (path, flags, mode) => {
  const descriptor = real.openSync(path, flags, mode)
  if (isData(path)) flagsOf.set(descriptor, flags)
  else flagsOf.delete(descriptor)
  return descriptor
}

const ofWrite = (file) => flagsOf.has(file) && (flagsOf.get(file) & O_DSYNC ? 'sync' : 'write')
const KINDS = {
  fdatasync: () => 'sync',
  fsync: () => 'sync',
  write: ofWrite,
  writev: ofWrite,
  open: (path, flags) => flags & O_CREAT && !fs.existsSync(path) && 'write',
  mkdir: (path) => isData(path) && 'write',
  rmdir: () => 'write',
  rename: (path) => isData(path) && 'write',
  ftruncate: () => 'write',
  utimes: () => 'write',
}
for (const [name, kindOf] of Object.entries(KINDS)) {
  const [later, now] = [fs[name], fs[`${name}Sync`]]
  fs[name] = (...args) => {
    if (hangs(kindOf(...args))) inPool(name).then(() => later(...args))
    else later(...args)
  }
  fs[`${name}Sync`] = (...args) => {
    const kind = kindOf(...args)
    if (hangs(kind)) real.writeSync(calls, `${name}Sync ${args[0]}\n`)
    while (hangs(kind)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS)
    return now(...args)
  }
}

const { open } = fs.promises
fs.promises.open = async (...args) => {
  const handle = await open(...args)
  const sync = handle.sync.bind(handle)
  handle.sync = () => (hangs('sync') ? inPool('fsync').then(sync) : sync())
  return handle
}

'use strict'
// Runs a bundle of this folder and caches its compiled code, which saves 0.2 s from the second
// start on. `module.enableCompileCache()` caches only code that is compiled while a module is
// loaded, none of its functions. The cache is beside the code, not in the shared temporary
// directory, where others could plant one. Without write access to this folder there is no cache.
const {
  closeSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} = require('node:fs')
const { basename, join } = require('node:path')
const { runInThisContext, Script } = require('node:vm')
const { crc32 } = require('node:zlib')

const CHECKSUM_BYTES = 4
/** By then a broker has started, and everything that a start needs is compiled. */
const STARTED_MS = 1_000
/** On a slow machine that takes longer, but never this many times as long as loading the bundle. */
const STARTED_LOADS = 10
/** Suffix for the cache of a process that ended earlier. A complete one replaces it. */
const EARLY = '-early'

/** A smaller part is compiled faster than a cache is read. */
const MIN_CACHED_PART = 8_000

/** True in a test runner that has a realm of its own, or has replaced Node's classes for bytes. */
const hasOtherGlobals =
  runInThisContext('globalThis') !== globalThis || Object.getPrototypeOf(Buffer) !== Uint8Array
const requireInBundle = Object.assign(hasOtherGlobals ? requireAsPart : requireWithSpare, {
  resolve: require.resolve,
})

/**
 * A file descriptor that is given up while code is loaded. Much code is loaded on first use, and
 * neither a bundle nor Node tries again what has failed for lack of a descriptor.
 */
let spare
let isLoading = false
takeSpare()

/** Hundreds of modules in a bundle require the same few files, and Node resolves each call anew. */
const required = new Map()
/** Undefined in a worker, which keeps no cache of parts. */
let buildOfParts
const parts = new Map()
/** The scripts of parts that have no cache yet, by its name. */
const uncached = new Map()

/**
 * `build` identifies the build. The modification time of a file does not: it loses its fraction in
 * a container image. `entry` names the export that runs one of several programs in the bundle.
 */
module.exports = (program, build, entry) => {
  const filename = join(__dirname, `${program}.js`)
  const loaded = { exports: {} }
  const beganMs = Date.now()
  buildOfParts = build
  const { main, keepLater } = compiled(filename, `${program}-${build}`)
  main(loaded.exports, requireInBundle, loaded, filename, __dirname)
  const exported = entry === undefined ? loaded.exports : loaded.exports[entry]()
  keepLater?.(Math.max(STARTED_MS, STARTED_LOADS * (Date.now() - beganMs)))
  return exported
}

/** For a program that has only parts. */
module.exports.cacheParts = (build) => {
  buildOfParts = build
}

/** Like `require`, for the `part-*.js` that services share. */
module.exports.part = (path) => {
  const known = parts.get(path)
  if (known !== undefined) return known.exports
  const filename = join(__dirname, path)
  const main = withSpare(() => compiledPart(filename))
  const loaded = { exports: {} }
  parts.set(path, loaded)
  try {
    main(loaded.exports, requireInBundle, loaded, filename, __dirname)
  } catch (error) {
    parts.delete(path)
    throw error
  }
  return loaded.exports
}

function compiledPart(filename) {
  const text = readFileSync(filename, 'utf8')
  const code = `(function (exports, require, module, __filename, __dirname) {${text}\n})`
  if (hasOtherGlobals) return require('./realm.js')(code)
  const isCached = buildOfParts !== undefined && text.length >= MIN_CACHED_PART
  const cache = isCached ? cacheName(`${basename(filename, '.js')}-${buildOfParts}`) : undefined
  const cachedData = cache && intact(cache)
  const script = new Script(code, { filename, cachedData })
  if (isCached && (cachedData === undefined || script.cachedDataRejected)) {
    if (uncached.size === 0) {
      setTimeout(keepNextPart, STARTED_MS).unref()
      process.once('exit', keepAllParts)
    }
    uncached.set(cache, script)
  }
  return script.runInThisContext()
}

/** One in each turn, since the broker is serving by now. */
function keepNextPart() {
  const [[cache, script]] = uncached
  uncached.delete(cache)
  keep(script, cache)
  if (uncached.size > 0) setTimeout(keepNextPart).unref()
  else process.off('exit', keepAllParts)
}

function keepAllParts() {
  for (const [cache, script] of uncached) keep(script, cache)
}

/** Loads the files of this folder as parts, so that realm.js runs them too. */
function requireAsPart(name) {
  if (name === './load.js') return module.exports
  return name.startsWith('./') ? module.exports.part(name) : require(name)
}

function requireWithSpare(name) {
  if (!required.has(name)) {
    required.set(name, name.startsWith('node:') ? require(name) : withSpare(() => require(name)))
  }
  return required.get(name)
}

function withSpare(load) {
  if (isLoading) return load()
  if (spare !== undefined) closeSync(spare)
  isLoading = true
  try {
    return load()
  } finally {
    isLoading = false
    takeSpare()
  }
}

function takeSpare() {
  // A test runner loads this file anew for each file of tests.
  if (hasOtherGlobals || process.platform === 'win32') return
  try {
    spare = openSync('/dev/null', 'r')
  } catch {
    spare = undefined
  }
}

function cacheName(name) {
  return `${name}-${process.version}-${process.arch}${flagsTag()}`
}

/**
 * Compiles a bundle, which is a single function in ASCII. The text and the cache are garbage before
 * the function runs.
 */
function compiled(filename, name) {
  // Read as a string that is compiled as is: a buffer or a concatenated string would stay in memory
  // in addition.
  const code = textOf(filename)
  if (hasOtherGlobals) return { main: require('./realm.js')(code) }
  const cache = cacheName(name)
  const complete = intact(cache)
  const cachedData = complete ?? intact(cache + EARLY)
  const script = new Script(code, { filename, cachedData })
  const main = script.runInThisContext()
  const isUsed = cachedData !== undefined && !script.cachedDataRejected
  if (isUsed && cachedData === complete) return { main }
  return { main, keepLater: (delayMs) => keepLater(script, cache, isUsed, delayMs) }
}

function textOf(filename) {
  try {
    return readFileSync(filename, 'latin1')
  } catch (cause) {
    const advice = "a bundler must leave the package 'ottla' out (esbuild: --external:ottla)"
    throw new Error(`${cause.message}; ${advice}`, { cause })
  }
}

/**
 * Returns a suffix for the flags of this process; '' without any. V8 accepts a cache only with the
 * flags it was made with, so processes with and without a heap limit would replace each other's at
 * every start. Without flags, `node:v8` is not loaded: that takes two milliseconds.
 */
function flagsTag() {
  const hasFlags = process.execArgv.length > 0 || process.env.NODE_OPTIONS
  return hasFlags ? `-${require('node:v8').cachedDataVersionTag()}` : ''
}

/**
 * Returns a cache whose checksum is right. V8 trusts what it reads: a file damaged by a power cut
 * would crash every start.
 */
function intact(cache) {
  try {
    const file = readFileSync(join(__dirname, '.compile-cache', cache))
    const end = file.length - CHECKSUM_BYTES
    const compiled = file.subarray(0, end)
    return crc32(compiled) === file.readUInt32LE(end) ? compiled : undefined
  } catch {
    // The first start.
    return undefined
  }
}

function keepLater(script, cache, hasEarly, delayMs) {
  const keepEarly = () => keep(script, cache + EARLY)
  if (!hasEarly) process.once('exit', keepEarly)
  const timer = setTimeout(() => {
    process.off('exit', keepEarly)
    keep(script, cache, cache + EARLY)
  }, delayMs)
  timer.unref()
}

function keep(script, cache, replaced) {
  const folder = join(__dirname, '.compile-cache')
  // Other processes, or threads of this one, may write the same file.
  const unfinished = join(folder, `${cache}-${process.pid}-${Math.random()}`)
  try {
    mkdirSync(folder, { recursive: true })
    const compiled = script.createCachedData()
    const checksum = Buffer.alloc(CHECKSUM_BYTES)
    checksum.writeUInt32LE(crc32(compiled))
    writeFileSync(unfinished, Buffer.concat([compiled, checksum]))
    renameSync(unfinished, join(folder, cache))
    if (replaced !== undefined) rmSync(join(folder, replaced), { force: true })
  } catch {
    // Without write access every start compiles the code.
  }
}

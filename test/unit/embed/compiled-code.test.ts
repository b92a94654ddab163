import { execFileSync } from 'node:child_process'
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { root } from '../../repository/sources.ts'

const PROGRAM = `(function (exports, require, module) {
  module.exports = { isRealmOf: (other) => other === Array, name: require('node:path').basename('a/b') }
})`

let folder: string
const cache = () => join(folder, '.compile-cache')
const compiled = () => readFileSync(join(cache(), readdirSync(cache())[0]!))

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ottla-compiled-'))
  copyFileSync(join(root, 'scripts/load.cjs'), join(folder, 'load.js'))
  writeFileSync(join(folder, 'program.js'), PROGRAM)
})

afterEach(() => rmSync(folder, { recursive: true }))

function run(
  code = `console.log(require('./load.js')('program', 'build').name)`,
  flags: readonly string[] = [],
): string {
  const options = { cwd: folder, encoding: 'utf8' } as const
  return execFileSync(process.execPath, [...flags, '-e', code], options).trim()
}

describe('compiled code', () => {
  it('that a bundler has left behind is missed with advice', () => {
    const code = `try { require('./load.js')('absent', 'build') } catch (error) { console.log(error.message) }`
    expect(run(code)).toMatch(/absent\.js'; a bundler must leave the package 'ottla' out/)
  })

  it('is kept for the next start', () => {
    expect(run()).toBe('b')
    const first = compiled()
    expect(run()).toBe('b')
    expect(compiled().equals(first)).toBe(true)
    expect(readdirSync(cache())).toHaveLength(1)
  })

  it('of a large part is kept too, and the part is run once', () => {
    const part = `module.exports = { runs: (globalThis.runs = (globalThis.runs ?? 0) + 1) } // ${'.'.repeat(8_000)}`
    writeFileSync(join(folder, 'part-a.js'), part)
    const code = `const load = require('./load.js'); load('program', 'build')
      load.part('./part-a.js'); console.log(load.part('./part-a.js').runs)`
    const kept = () => {
      const name = readdirSync(cache()).find((each) => each.startsWith('part-a-build'))
      return statSync(join(cache(), name!)).ino
    }
    expect(run(code)).toBe('1')
    const first = kept()
    expect([run(code), kept()]).toEqual(['1', first])
  })

  it('from a short process is replaced by that of one that has started', () => {
    run()
    const [early] = readdirSync(cache())
    const isReplaced = `setInterval(() => {
      const names = require('node:fs').readdirSync('.compile-cache')
      if (names.length === 1 && names[0] !== '${early}') process.exit()
    }, 10)`
    run(`require('./load.js')('program', 'build'); ${isReplaced}`)
    expect(readdirSync(cache())).toEqual([early?.replace('-early', '')])
  })

  it('is complete although the machine is slow', () => {
    const slow = `const began = Date.now()
      while (Date.now() < began + 150);
      setTimeout(() => 'text of the last function', 1_200)
      module.exports`
    writeFileSync(join(folder, 'program.js'), PROGRAM.replace('module.exports', slow))
    // The code is kept in the same turn in which the listener for an early end goes.
    const onceKept = `setInterval(() => process.listenerCount('exit') === 0 && process.exit(), 10)`
    run(`require('./load.js')('program', 'build'); ${onceKept}`)
    expect(compiled().includes('text of the last function')).toBe(true)
  })

  it('is kept for each set of V8 flags', () => {
    const writtenAt = () =>
      readdirSync(cache()).map((name) => statSync(join(cache(), name)).mtimeMs)
    const runBoth = () => {
      run()
      run(undefined, ['--max-old-space-size=512'])
    }
    runBoth()
    const first = writtenAt()
    runBoth()
    expect(writtenAt()).toEqual(first)
  })

  it('is used for one build only', () => {
    run()
    writeFileSync(join(folder, 'program.js'), PROGRAM.replace('a/b', 'a/c'))
    expect(run(`console.log(require('./load.js')('program', 'next').name)`)).toBe('c')
  })

  it('is replaced if a power failure has damaged it', () => {
    run()
    const damaged = compiled()
    damaged.fill(0, damaged.length / 2)
    writeFileSync(join(cache(), readdirSync(cache())[0]!), damaged)
    expect(run()).toBe('b')
    expect(compiled().equals(damaged)).toBe(false)
  })

  it('is not needed where it cannot be stored', () => {
    writeFileSync(cache(), 'a file where the folder should be')
    expect(run()).toBe('b')
  })

  it('is not used in a separate realm, such as Jest creates for each test', () => {
    mkdirSync(cache())
    copyFileSync(join(root, 'scripts/realm.cjs'), join(folder, 'realm.js'))
    const code = `
      const { createContext, runInContext } = require('node:vm')
      const { readFileSync } = require('node:fs')
      const realm = createContext({ console, Buffer })
      const load = (path) => {
        const module = { exports: {} }
        const wrapped = '(function (exports, require, module, __dirname) {' + readFileSync(path) + '\\n})'
        runInContext(wrapped, realm)(module.exports, (name) => name.startsWith('./') ? load(name) : require(name), module, __dirname)
        return module.exports
      }
      console.log(load('./load.js')('program', 'build').isRealmOf(runInContext('Array', realm)))`
    expect(run(code)).toBe('true')
    expect(readdirSync(cache())).toEqual([])
  })
})

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { compileFunction, createContext, runInContext } from 'node:vm'
import { expect, it, onTestFinished } from 'vitest'
import { root } from '../../repository/sources.ts'

const PARAMETERS = ['exports', 'require', 'module', '__filename', '__dirname']

/** Loads a file of dist/ as Jest does with jsdom: into a realm that lacks Node's classes and timers. */
function requireInRealm(name: string, compilesText = true) {
  const realm = createContext({ process, Buffer }, { codeGeneration: { strings: compilesText } })
  runInContext('global = globalThis', realm)
  const load = (file: string) => {
    const outer = createRequire(file)
    const inner = (path: string) =>
      path.startsWith('./') ? load(outer.resolve(path)) : outer(path)
    const module = runInContext('({ exports: {} })', realm)
    const run = compileFunction(readFileSync(file, 'utf8'), PARAMETERS, { parsingContext: realm })
    run(
      module.exports,
      Object.assign(inner, { resolve: outer.resolve }),
      module,
      file,
      dirname(file),
    )
    return module.exports
  }
  return { realm, loaded: load(join(root, 'dist', name)) }
}

it('keeps records on disk in the realm of a test, and returns objects of that realm', async () => {
  const storage = { dir: mkdtempSync(join(tmpdir(), 'ottla-realm-')) }
  onTestFinished(() => rmSync(storage.dir, { recursive: true }))
  const { realm, loaded } = requireInRealm('index.js')
  const first = await loaded.startBroker({ storage })
  await first.produce('orders', [{ value: { id: 1 } }]).finally(() => first.close())
  const second = await loaded.startBroker({ storage })
  const [order] = await second.records('orders').finally(() => second.close())
  expect(order.json()).toEqual({ id: 1 })
  expect(order.json()).toBeInstanceOf(runInContext('Object', realm))
})

it.each([true, false])('knows the objects of both realms, if text compiles: %s', (compilesText) => {
  const { realm, loaded: evaluate } = requireInRealm('realm.js', compilesText)
  const isInstance = (value: unknown, name: string) =>
    evaluate(`(value) => value instanceof ${name}`)(value)
  const samples = {
    RangeError: 'new RangeError()',
    Uint8Array: 'new Uint8Array()',
    Promise: 'Promise.resolve()',
  }
  for (const [name, code] of Object.entries(samples)) {
    expect(isInstance(runInContext(code, realm), name), name).toBe(true)
    expect(isInstance(compileFunction(`return ${code}`)(), name), name).toBe(true)
    expect(isInstance({}, name), name).toBe(false)
  }
  expect(isInstance(new Error('other'), '(class extends Error {})')).toBe(false)
  expect(evaluate('globalThis.TextEncoder')).toBe(TextEncoder)
  expect(runInContext('typeof TextEncoder', realm)).toBe('undefined')
})

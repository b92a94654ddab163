// Vitest turns each use of an import into the call of a getter, which makes a broker a fifth
// slower. So Node loads the sources itself, except where Vitest has to watch or replace them.
import module from 'node:module'

// This file runs again for each file of tests in the same process.
const IS_REGISTERED = Symbol.for('ottla.test.hooks')
if (!(IS_REGISTERED in globalThis)) {
  // Node 26 warns that `register` is deprecated, and Node 20 has nothing else.
  if (Number.parseInt(process.versions.node, 10) < 26)
    module.register('./hooks.js', import.meta.url)
  else module.registerHooks(module.createRequire(import.meta.url)('./hooks.js'))
}
Reflect.set(globalThis, IS_REGISTERED, true)

// Vitest turns each use of an import into the call of a getter, which makes a broker a fifth
// slower. So Node loads the sources itself, except where Vitest has to watch or replace them.
// This hook adds the one import that Node lacks: the page of the console, as a text.
import { readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'

// This file runs again for each file of tests in the same process.
const IS_REGISTERED = Symbol.for('ottla.test.hooks')
if (!(IS_REGISTERED in globalThis)) {
  registerHooks({
    load(url, context, next) {
      if (!url.endsWith('.html')) return next(url, context)
      const source = `export default ${JSON.stringify(readFileSync(new URL(url), 'utf8'))}`
      return { format: 'module', source, shortCircuit: true }
    },
  })
}
Reflect.set(globalThis, IS_REGISTERED, true)

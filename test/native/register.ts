// Vitest turns each use of an import into the call of a getter, which makes a broker a fifth
// slower. So Node loads the sources itself, except where Vitest has to watch or replace them.
import { register } from 'node:module'

// This file runs again for each file of tests in the same process.
const IS_REGISTERED = Symbol.for('ottla.test.hooks')
if (!(IS_REGISTERED in globalThis)) register('./hooks.js', import.meta.url)
Reflect.set(globalThis, IS_REGISTERED, true)

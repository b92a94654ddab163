'use strict'
// Runs code where a test runner has put other globals in the place of Node's. Jest and the vm pools
// of Vitest give each test file a realm with its own Error, Promise and so on, while Node's modules
// return those of the main realm. Environments such as jsdom also replace or omit Node's timers and
// classes. The library must run in the realm of the test, which compares the objects that it gets.
const { compileFunction, runInThisContext } = require('node:vm')

const main = runInThisContext('globalThis')
/** Vitest's jsdom replaces these even in the main realm, so they are taken from a Buffer. */
const BYTES = {
  Uint8Array: Object.getPrototypeOf(Buffer),
  ArrayBuffer: Buffer.alloc(0).buffer.constructor,
}
/** The classes of the language whose instances Node's modules return or throw. */
const CLASSES = [
  'Error',
  'AggregateError',
  'RangeError',
  'SyntaxError',
  'TypeError',
  'Promise',
  'Map',
]
const OF_NODE = [
  ...['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'],
  ...['clearTimeout', 'clearInterval', 'clearImmediate'],
  ...['AbortController', 'AbortSignal', 'TextDecoder', 'TextEncoder', 'URL', 'URLSearchParams'],
  ...['crypto', 'performance', 'structuredClone'],
]

/** Returns a stand-in for the class `created`, for which `instanceof` also accepts `other`. */
function accepting(created, other) {
  const isInstance = (value) => value instanceof created || value instanceof other
  const standIn = new Proxy(created, {
    // A subclass inherits this trap, and must accept only its own instances.
    get: (target, key, receiver) =>
      key === Symbol.hasInstance && receiver === standIn
        ? isInstance
        : Reflect.get(target, key, receiver),
  })
  return standIn
}

const scope = new Map([
  ...CLASSES.map((name) => [name, accepting(globalThis[name], main[name])]),
  ...Object.entries(BYTES).map(([name, ofNode]) => [name, accepting(ofNode, globalThis[name])]),
  ...OF_NODE.map((name) => [name, main[name]]),
])
scope.set(
  'globalThis',
  new Proxy(globalThis, { get: (own, name) => (scope.has(name) ? scope.get(name) : own[name]) }),
)

/** Returns the value of an expression, for which `scope` hides the globals of the test. */
module.exports = (expression) =>
  compile([...scope.keys()], `return ${expression}`)(...scope.values())

function compile(parameters, body) {
  try {
    // `Function` belongs to the realm of this file.
    return new Function(...parameters, body)
  } catch (error) {
    // The realm of edge-runtime compiles no text, so the code has to run in the main realm.
    if (error.name !== 'EvalError') throw error
    return compileFunction(body, parameters)
  }
}

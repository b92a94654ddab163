import type { FunctionDefinitions, WrappedFunctionsFromDefinitions } from 'node:ffi'
import { once } from '../../base/once.ts'

/** Undefined in Bun and Deno, and with `--no-experimental-ffi`. */
const loadFfi = once((): typeof import('node:ffi') | undefined => {
  // Node warns once, when it loads the module. In Jest, the global `process` is only a copy.
  const own: NodeJS.Process = process.getBuiltinModule('node:vm').runInThisContext('process')
  const { emitWarning } = own
  own.emitWarning = () => {}
  try {
    return own.getBuiltinModule('node:ffi')
  } finally {
    own.emitWarning = emitWarning
  }
})

/**
 * Returns functions of the C library, or of Node itself. Undefined if this process cannot call C,
 * or lacks one of them, as musl lacks some of glibc's.
 */
export function cFunctions<const T extends FunctionDefinitions>(
  definitions: T,
): WrappedFunctionsFromDefinitions<T> | undefined {
  try {
    return loadFfi()?.dlopen(null, definitions).functions
  } catch {
    // Node's permission model also refuses here, without `--allow-ffi`.
    return undefined
  }
}

/** Only for arguments of `cFunctions`. The caller must keep the bytes alive. */
export const addressOf = (bytes: NodeJS.ArrayBufferView): bigint => loadFfi()!.getRawPointer(bytes)

/** Only for results of `cFunctions`. */
export const intAt = (address: bigint): number => loadFfi()!.getInt32(address)

import { requireOptionalPackage } from '../../base/packages.ts'

/** The part of koffi, an optional package that calls C functions, used here. */
export interface Koffi {
  /** Loads a shared library, or the process itself for `null`. Throws if there is none. */
  load(library: string | null): {
    func(name: string, result: string, parameters: readonly unknown[]): NativeFunction
  }
  struct(fields: Readonly<Record<string, string | object>>): object
  pointer(type: object): object
  alloc(type: object, count: number): object
  encode(target: object, type: object, value: object): void
  errno(): number
}

type NativeFunction = (...values: unknown[]) => unknown

/**
 * Returns undefined if koffi is not installed. Loading it takes 3 MB of memory and 10 ms. The
 * package `koffi` itself would add only an install script to these binaries, and pnpm ends with an
 * error when a dependency has one.
 */
export function loadKoffi(): Koffi | undefined {
  const koffi = requireOptionalPackage(`@koromix/koffi-${process.platform}-${process.arch}`)
  return isKoffi(koffi) ? koffi : undefined
}

function isKoffi(value: unknown): value is Koffi {
  return typeof value === 'object' && value !== null && 'load' in value && 'struct' in value
}

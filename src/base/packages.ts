import { createRequire } from 'node:module'

// Loads packages synchronously, on first use. The bundler cannot follow these calls, so the build
// reads their arguments and fails if the published package would lack what one names. No other
// module may load code in a way that the bundler does not see.

declare const OTTLA_IS_BUNDLED: true | undefined

const isBundled = typeof OTTLA_IS_BUNDLED !== 'undefined'
/** The bundle is CommonJS and has its own `require`; the sources are ES modules and have none. */
const load: NodeJS.Require = isBundled ? require : createRequire(import.meta.url)

/** Loads a package that has a bundle of its own, beside the main one. */
export function requireBundledPackage(name: string): unknown {
  return load(isBundled ? `./${name}.js` : name)
}

/** Loads Node's module for the heap, which would slow the start if it were imported. */
export function requireV8(): typeof import('node:v8') {
  return load('node:v8')
}

/** Returns a worker script's path. The sources use that of the last build. */
export function bundledScript(file: string): string {
  return load.resolve(isBundled ? `./${file}` : `../../dist/${file}`)
}

/**
 * Loads an optional dependency. Returns undefined if it is not installed or has no binary for this
 * machine.
 */
export function requireOptionalPackage(name: string): unknown {
  try {
    return load(name)
  } catch {
    // Native packages without a suitable binary throw plain errors of their own. In Jest, they are
    // not instances of `Error`.
    return undefined
  }
}

/** An optional peer dependency that is installed. */
export interface PeerPackage {
  readonly version: string
  load(): unknown
}

/**
 * Finds an optional peer dependency without loading it: beside this package, and in the project of
 * the working directory, which is elsewhere if Ottla is global or runs through npx.
 */
export function findPeerPackages(name: string): PeerPackage[] {
  const { resolve }: { resolve(path: string): string } = load('node:path')
  return [load, createRequire(resolve('package.json'))].flatMap((from) => {
    try {
      const { version }: { version: string } = from(`${name}/package.json`)
      return [{ version, load: () => from(name) }]
    } catch {
      // The package is not installed in this place.
      return []
    }
  })
}

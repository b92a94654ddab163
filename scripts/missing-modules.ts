// Finds what would load in a checkout, where all development dependencies are at hand, but not in
// the installed package.
import { isBuiltin } from 'node:module'

export interface Build {
  /** What each bundle imports from outside of itself. */
  readonly imports: ReadonlyMap<string, readonly string[]>
  /** The text of each of our own files in the bundles. */
  readonly sources: ReadonlyMap<string, string>
  /** Names of the files beside the bundles. */
  readonly files: readonly string[]
  readonly optionalDependencies: readonly string[]
  readonly peerDependencies: readonly string[]
}

/** The one module that loads packages behind the bundler's back. */
const LOADER = 'src/base/packages.ts'
const LOADER_CALL = /\b(requireBundledPackage|requireOptionalPackage|findPeerPackages)\(\s*([^)]*)/g

/** Returns a line for each module that a bundle needs and the package does not bring. */
export function missingModules(build: Build): string[] {
  const { files, optionalDependencies, peerDependencies } = build
  const isBrought = (name: string) =>
    name.startsWith('./')
      ? files.includes(name.slice(2))
      : isBuiltin(name) || peerDependencies.includes(name)
  const missing: string[] = []
  for (const [bundle, names] of build.imports) {
    for (const name of new Set(names)) {
      if (isBrought(name)) continue
      const why = optionalDependencies.includes(name) ? 'is optional' : 'is not in the package'
      missing.push(`${bundle} imports ${name}, which ${why}`)
    }
  }
  for (const [path, text] of build.sources) {
    if (path === LOADER) continue
    if (/\bcreateRequire\b/.test(text)) missing.push(`${path} must load packages through ${LOADER}`)
    for (const [, loader = '', parameters = ''] of text.matchAll(LOADER_CALL)) {
      if (!canLoad(build, loader, parameters)) {
        missing.push(`${path} calls ${loader}(${parameters}), which is not in the package`)
      }
    }
  }
  return missing
}

function canLoad(build: Build, loader: string, text: string): boolean {
  const { files, optionalDependencies, peerDependencies } = build
  const [, name = ''] = /^'([^']+)'/.exec(text) ?? []
  if (loader === 'requireBundledPackage') return files.includes(`${name}.js`)
  return (loader === 'findPeerPackages' ? peerDependencies : optionalDependencies).includes(name)
}

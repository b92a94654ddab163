import { existsSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { describe, expect, it } from 'vitest'
import { importsOf, root, sourcesBelow } from './sources.ts'

/** Returns the text of a file, or undefined if it does not exist. */
type Read = (path: string) => string | undefined

/**
 * Returns import cycles as `a → b → a`: at least one for each set of files that import each other.
 * Type imports and `import()` count.
 */
function cyclesFrom(paths: readonly string[], read: Read): string[] {
  const cycles: string[] = []
  const visited = new Set<string>()
  const trail: string[] = []
  const visit = (path: string): void => {
    const start = trail.indexOf(path)
    if (start !== -1) cycles.push([...trail.slice(start), path].join(' → '))
    if (visited.has(path)) return
    visited.add(path)
    trail.push(path)
    for (const imported of filesImportedBy(path, read)) visit(imported)
    trail.pop()
  }
  for (const path of paths) visit(path)
  return cycles
}

function filesImportedBy(path: string, read: Read): Set<string> {
  const files = new Set<string>()
  for (const specifier of importsOf({ path, text: read(path) ?? '' })) {
    if (specifier === '#protocol') files.add('protocol/index.ts')
    else if (/^\..*\.tsx?$/.test(specifier)) files.add(posix.join(posix.dirname(path), specifier))
  }
  return files
}

describe('import cycles', () => {
  it('there are none in src, protocol and compat-tests, generated code included', () => {
    const paths = ['src', 'protocol', 'compat-tests'].flatMap(sourcesBelow).map(({ path }) => path)
    // The code generator has imports in its templates, which name no file next to it.
    const read: Read = (path) =>
      existsSync(join(root, path)) ? readFileSync(join(root, path), 'utf8') : undefined
    expect(paths).toContain('protocol/index.ts')
    expect(cyclesFrom(paths, read).filter((cycle) => !cycle.startsWith('test/'))).toEqual([])
  })

  it('are found through type imports, re-exports and dynamic imports', () => {
    const files: Record<string, string> = {
      'src/main.ts': "import './a.ts'\nimport './deep/c.ts'",
      'src/a.ts': "import type { B } from './deep/b.ts'",
      'src/deep/b.ts': "export { c } from './c.ts'",
      'src/deep/c.ts': "export const c = () => import('../a.ts')",
    }
    expect(cyclesFrom(Object.keys(files), (path) => files[path])).toEqual([
      'src/a.ts → src/deep/b.ts → src/deep/c.ts → src/a.ts',
    ])
  })
})

import { expect, it } from 'vitest'
import { missingModules } from '../../scripts/missing-modules.ts'

function missingWith(imports: string[], source: string): string[] {
  return missingModules({
    imports: new Map([['dist/a.js', imports]]),
    sources: new Map([['src/a.ts', source]]),
    files: ['a.js', 'apart.js'],
    optionalDependencies: ['native'],
    peerDependencies: ['peer'],
  })
}

it('the build passes if the package brings all that its bundles need', () => {
  const source = "requireBundledPackage('apart'); requireOptionalPackage('native')"
  expect(missingWith(['node:fs', 'os', './apart.js', 'peer'], source)).toEqual([])
})

it.each(['snappyjs', './gone.js', 'native'])('the build fails if a bundle imports %s', (name) => {
  expect(missingWith([name], '')).toEqual([expect.stringContaining(`dist/a.js imports ${name}`)])
})

it.each([
  "requireBundledPackage('snappyjs')",
  'requireBundledPackage(name)',
  "requireOptionalPackage('of-development')",
  "createRequire(import.meta.url)('snappyjs')",
])('the build fails if a source calls %s', (source) => {
  expect(missingWith([], source)).toEqual([expect.stringContaining('src/a.ts')])
})

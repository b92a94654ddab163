import { expect, it } from 'vitest'
import { missingModules } from '../../scripts/missing-modules.ts'

function missingWith(imports: string[], source: string): string[] {
  return missingModules({
    imports: new Map([['dist/a.js', imports]]),
    sources: new Map([['src/a.ts', source]]),
    files: ['a.js', 'apart.js', 'b.wasm'],
    optionalDependencies: ['native', '@scope/native-linux'],
    peerDependencies: ['peer'],
  })
}

/** A template with the platform in it, as in a source file. */
const template = (start: string) => `\`${start}$\{process.platform}\``

it('the build passes if the package brings all that its bundles need', () => {
  const source = `
    requireBundledPackage('apart'); readBundledFile('b', 'b.wasm')
    requireOptionalPackage('native'); requireOptionalPackage(${template('@scope/native-')})`
  expect(missingWith(['node:fs', 'os', './apart.js', 'peer'], source)).toEqual([])
})

it.each(['snappyjs', './gone.js', 'native'])('the build fails if a bundle imports %s', (name) => {
  expect(missingWith([name], '')).toEqual([expect.stringContaining(`dist/a.js imports ${name}`)])
})

it.each([
  "requireBundledPackage('snappyjs')",
  'requireBundledPackage(name)',
  "readBundledFile('b', 'gone.wasm')",
  "requireOptionalPackage('of-development')",
  `requireOptionalPackage(${template('other-')})`,
  "createRequire(import.meta.url)('snappyjs')",
])('the build fails if a source calls %s', (source) => {
  expect(missingWith([], source)).toEqual([expect.stringContaining('src/a.ts')])
})

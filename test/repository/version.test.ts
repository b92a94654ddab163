import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { outdatedMentions } from '../../scripts/version-mentions.ts'
import { LAST_RELEASE, RELEASES } from '../releases/archives.ts'
import { root } from './sources.ts'

const read = (path: string) => readFileSync(join(root, path), 'utf8')
const { version } = JSON.parse(read('package.json'))

it('the minor number rises with each release that is recorded', () => {
  // The first three releases share the number 0.1.0.
  expect(version).toMatch(new RegExp(`^0\\.${RELEASES.length - 1}\\.\\d+$`))
})

it('other files have the version of package.json; `npm run docs` writes it', () => {
  expect(outdatedMentions().map(({ path }) => path)).toEqual([])
  expect(JSON.parse(read('package-lock.json')).version).toBe(version)
})

it('the changelog has this release and the last one, and a table has all', () => {
  const page = read('CHANGELOG.md')
  const last = `0.${RELEASES.length - 2}.0`
  const sections = page.match(/^## .*/gm)
  expect(sections).toEqual([`## ${version}`, `## ${last}`, '## From an older release'])
  expect(page).toContain(`## ${last}\n\nIts commit is ${LAST_RELEASE}.`)
  const table = read('test/releases/README.md')
  expect(RELEASES.filter((commit) => !table.includes(commit))).toEqual([])
})

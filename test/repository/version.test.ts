import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { outdatedMentions } from '../../scripts/version-mentions.ts'
import { RELEASES } from '../releases/archives.ts'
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

it('the changelog has a section for this release, and names each recorded one', () => {
  const page = read('CHANGELOG.md')
  expect(page).toContain(`\n## ${version}\n`)
  expect(RELEASES.filter((commit) => !page.includes(commit))).toEqual([])
})

it('from 0.7.0 on, an upgrade step is for operators or a corrected result', () => {
  const [newer = ''] = read('CHANGELOG.md').split('\n## 0.6.0\n')
  const steps = newer.split(/^#{2,3} /m).filter((part) => part.startsWith('Upgrade steps'))
  const parts = steps.flatMap((part) => part.split(/^#### /m))
  const others = parts.filter((part) => !/^(What operators do|Corrected results)\n/.test(part))
  expect(parts.length).toBeGreaterThan(others.length)
  expect(others.filter((part) => !part.startsWith('Upgrade steps') || /^- /m.test(part))).toEqual(
    [],
  )
})

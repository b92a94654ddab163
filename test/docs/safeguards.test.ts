import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'

const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')

it('each safeguard names a test that exists', () => {
  const rows = read('docs/internals/safeguards.md')
    .split('\n')
    .filter((line) => line.startsWith('| ') && !/^\| (rule|---) /.test(line))
  const untested = rows.filter((row) => {
    const [, path, title = ''] = /\| `((?:test|compat-tests)\/[^`]+)`: ([^|]+) \|$/.exec(row) ?? []
    return path === undefined || !read(path).includes(title)
  })
  expect([rows.length > 20, untested]).toEqual([true, []])
})

import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { root } from '../repository/sources.ts'
import { readPage } from './markdown.ts'

const FOLDER = 'examples/replace-kafka'
/** A link to a file, and the block of code after it. */
const SHOWN = /\]\(\.\.\/(examples\/[^)]+)\):\n\n```\w*\n([\s\S]*?)^```$/gm

it('"Replace Kafka in your CI" shows every file of its example, whole', () => {
  const shown = [...readPage('docs/replace-kafka-in-ci.md').matchAll(SHOWN)]
  const files = execFileSync('git', ['ls-files', FOLDER], { cwd: root, encoding: 'utf8' })
  const paths = files.trim().split('\n')
  expect(Object.fromEntries(shown.map(([, path, text]) => [path, text]))).toEqual(
    Object.fromEntries(paths.map((path) => [path, readPage(path)])),
  )
})

it.each(['compose.yaml', 'compose.cluster.yaml', 'kafka-setup.js'])(
  'only the image changes in %s',
  (name) => {
    const before = readPage(`${FOLDER}/before/${name}`)
    const after = before.replace(/(apache\/kafka|confluentinc\/cp-kafka):[\d.]+/, 'ottla:8.0.0')
    expect(readPage(`${FOLDER}/after/${name}`)).toBe(after)
  },
)

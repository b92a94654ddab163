import { expect, it } from 'vitest'
import { files } from './files.ts'
import { readPage } from './markdown.ts'

const FOLDER = 'examples/replace-kafka'
/** A link to a file, and the block of code after it. */
const SHOWN = /\]\(\.\.\/(examples\/[^)]+)\):\n\n```\w*\n([\s\S]*?)^```$/gm

it('"Replace Kafka in your CI" shows the files that start the broker, whole', () => {
  const shown = [...readPage('docs/replace-kafka-in-ci.md').matchAll(SHOWN)]
  // The page only links to the files for Kafka, which mostly differ in one line.
  const paths = files.filter((path) => path.startsWith(`${FOLDER}/after/`))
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

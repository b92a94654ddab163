import { expect, it } from 'vitest'
import { CLEAR, WAIT_FOR_CONSUMER } from '../../src/embed/options/signatures.ts'
import { readPage, section } from './markdown.ts'

// The suite running-apps of compat-tests runs these examples.
it.each([
  ['pytest', ['conftest.py', 'test_billing.py', 'test_billing.py']],
  ['go-test', ['ottla_test.go', 'billing_test.go', 'billing_test.go']],
])('the guide %s shows the code of its example', (name, files) => {
  const blocks = [...readPage(`docs/guides/${name}.md`).matchAll(/^```(?:python|go)\n(.*?)^```/gms)]
  const sources = files.map((file) => readPage(`examples/${name}/${file}`))
  expect(sources).toEqual(blocks.map(([, code]) => expect.stringContaining(code)))
})

it.each(['spring', 'pytest', 'go-test'])('the guide %s shows each remedy of a wait', (name) => {
  const rows = section(readPage(`docs/guides/${name}.md`), 'When a wait fails').split('\n')
  const named = rows.map((row) => row.split('|')[1]).join()
  const remedies = [...Object.keys({ ...CLEAR, ...WAIT_FOR_CONSUMER }), 'commit.interval.ms']
  expect(remedies.filter((it) => !named.includes(`\`${it}`))).toEqual([])
})

import { expect, it } from 'vitest'
import { readPage } from './markdown.ts'

// The suite running-apps of compat-tests runs these examples.
it.each([
  ['pytest', ['conftest.py', 'test_billing.py', 'test_billing.py']],
  ['go-test', ['ottla_test.go', 'billing_test.go', 'billing_test.go']],
])('the guide %s shows the code of its example', (name, files) => {
  const blocks = [...readPage(`docs/guides/${name}.md`).matchAll(/^```(?:python|go)\n(.*?)^```/gms)]
  const sources = files.map((file) => readPage(`examples/${name}/${file}`))
  expect(sources).toEqual(blocks.map(([, code]) => expect.stringContaining(code)))
})

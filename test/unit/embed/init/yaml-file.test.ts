import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { parse, stringify, type ToStringOptions } from 'yaml'
import { YamlFile } from '../../../../src/embed/init/yaml-file.ts'
import { ANYTHING } from '../../../../src/embed/options/checked-options.ts'
import { folderWith } from './files.ts'

const jsonOf = (text: string) => new YamlFile('f', text).checked(ANYTHING)
const times = <Item>(length: number, make: (at: number) => Item) =>
  Array.from({ length }, (_, at) => make(at))

const LONG = {
  list: times(1_500, (id) => ({ id, tags: ['a', [], { b: null }], text: `one\n  two ${id}\n` })),
  ...Object.fromEntries(times(3_000, (at) => [`key-${at}`, at])),
  text: times(6_000, (at) => `"${at}" \\ \u0001é😀  ${at % 9 ? '' : '\n\n '}`).join(''),
}

it.each<ToStringOptions>([
  {},
  { indentSeq: false, defaultStringType: 'QUOTE_SINGLE' },
  { collectionStyle: 'flow' },
  { collectionStyle: 'flow', lineWidth: 0, defaultStringType: 'QUOTE_DOUBLE' },
])('reads a file of many pieces, written with %j', (options) => {
  const text = stringify({ ...LONG, last: 1 }, options)
  const file = new YamlFile('f', text)
  expect(file.checked(ANYTHING)).toBe(JSON.stringify({ ...LONG, last: 1 }))
  const lineOf = (part: RegExp) => text.slice(0, text.search(part)).split('\n').length
  expect([['list', 700, 'id'], ['key-2000'], ['last']].map((path) => file.lineOf(path))).toEqual(
    [/id.?: 700\b/, /key-2000/, /last/].map(lineOf),
  )
})

it.each([
  ['a key of an earlier piece', 'key-7: again', 'line 5001: Map keys must be unique'],
  ['bad syntax', 'a: [b,, c]', 'line 5001: Unexpected ,'],
  [
    'a no-break space',
    'a:\u00a0b',
    'line 5001: Implicit keys need to be on a single line; the line',
  ],
  ['a backtick', 'a: ```', 'line 5001: remove a ``` of Markdown'],
  ['a bad escape', `a: "${'x'.repeat(40_000)}\n  \\q"`, 'line 5002: Invalid escape'],
  ['too many levels', `a: ${'['.repeat(100_000)}`, 'line 5001: a value has more than 200 levels'],
])('names the line of %s in a long file', (_, mistake, message) => {
  const keys = (name: string) => times(5_000, (at) => `${name}-${at}: 1`)
  expect(() => jsonOf([...keys('key'), mistake, ...keys('more')].join('\n'))).toThrow(message)
})

// The order of keys is part of the stored digest.
it.each([
  'a: &a { x: 1, y: 2 }\nb: { y: 0, <<: [*a, { z: 1, x: 3 }], w: 5, z: 6, "<<": 7 }',
  'a: &a { x: 1 }\nb: &b { <<: *a, y: 2 }\nc: { <<: *b }',
  '[&a [&a 1, *a], *a, &a 2, *a, { &k key: *k }]',
])('resolves %j as the package does', (text) => {
  expect(jsonOf(text)).toBe(JSON.stringify(parse(text, { merge: true })))
})

it('takes any number of aliases', () => {
  const text = `- &a { n: 1 }\n${'- *a\n- { <<: *a }\n'.repeat(10_000)}`
  expect(jsonOf(text)).toBe(JSON.stringify(times(20_001, () => ({ n: 1 }))))
})

it.each([
  ['x', 'line 8: with its aliases, the file has more than 10000000 values'],
  ['x'.repeat(10_000), 'line 7: with its aliases, the file has more than 2000000000 characters'],
])('refuses aliases that multiply (%#)', (first, message) => {
  const levels = times(20, (at) => `- &a${at + 1} [${times(10, () => `*a${at}`)}]`)
  expect(() => jsonOf([`- &a0 ${first}`, ...levels].join('\n'))).toThrow(message)
})

it.each([
  ['loads records', '  - { id: 1, name: some-name }\n'.repeat(30_000), /^fits/],
  ['refuses a text of many lines', `  - |\n${'    x\n'.repeat(600_000)}`, /line 5: .* Node's heap/],
])('%s in a small heap', async (_, values, outcome) => {
  const path = folderWith({ 'init.yaml': `records:\n- topic: t\n  values:\n${values}` })
  const bundle = new URL('../../../../dist/init.js', import.meta.url)
  const program = `import('${bundle}').then((it) => it.default.readInit(process.argv[1], {}))
    .then((init) => init.check()).then(() => 'fits', String).then(console.log)`
  const args = ['--max-old-space-size=64', '-e', program, path('init.yaml')]
  expect((await promisify(execFile)(process.execPath, args)).stdout).toMatch(outcome)
})

import { stripVTControlCharacters } from 'node:util'
import { describe, expect, it } from 'vitest'
import { COMMANDS } from '../../../src/cli/command-table.ts'
import { readManual } from '../../../src/cli/commands/read-manual.ts'
import { type Answer, Manual } from '../../../src/cli/manual/manual-host.ts'
import { styleFor } from '../../../src/cli/style.ts'

const PAGES = new Map([
  [
    'docs/operating/disks.md',
    `# Disks

A **full** disk refuses writes, see [the limits](../reference/disks.md#sizes) and \`ottla topic trim\`.

## Several disks

<!-- hidden -->

1. Add [one](../internals/storage.md).
   - Or two.

| key | meaning |
| --- | --- |
| \`a\\|b\` | either |

### Moving

| from | why |
| --- | --- |
| a disk | It is too small for the logs, and a larger one has arrived. |

\`\`\`sh
echo **a**  [b](c)
\`\`\`

## Flags

Set a flag. See [clusters](cluster.md).
`,
  ],
  ['docs/reference/disks.md', '# Limits\n\n## Sizes\n\nThe lag of several disks grows.\n'],
  ['docs/operating/cluster.md', '# Clusters\n\nA quorum needs `node.id`.\n'],
  ['docs/faq/README.md', '# Questions on a quorum\n'],
  [
    'docs/faq/nodes.md',
    '# Nodes\n\n## What is a quorum?\n\nMost nodes.\n\nEach has a `node.id`.\n',
  ],
])
const manual = new Manual(PAGES, ['cluster'], styleFor(false, 60), ['node.id'])
const textOf = (answer: Answer) => ('text' in answer ? answer.text : `problem: ${answer.problem}`)
const lookUp = (query: string) => textOf(manual.lookUp(query))
const commandsIn = (text: string) => text.match(/(?<=^ {2}ottla help ).*/gm)

describe('a page', () => {
  it('is text of the width of the terminal, with the names of the pages that it links to', () => {
    expect(lookUp('disks')).toBe(`# Disks

A full disk refuses writes, see the limits
[reference/disks#sizes] and \`ottla topic trim\`.

## Several disks

1. Add one [docs/internals/storage.md in Ottla's
   repository].
   - Or two.

key    meaning
-----  -------
\`a|b\`  either

### Moving

- from: a disk
  why: It is too small for the logs, and a larger one has
    arrived.

\`\`\`sh
echo **a**  [b](c)
\`\`\`

## Flags

Set a flag. See clusters [operating/cluster].

This is from docs/operating/disks.md. For a [NAME] in
brackets, run: ottla help NAME
`)
  })

  it('has colours in place of backticks, and they do not count toward its width', () => {
    const text = textOf(new Manual(PAGES, [], styleFor(true, 100)).lookUp('disks'))
    expect(text).toContain('\u001b[1mfull\u001b[22m')
    expect(stripVTControlCharacters(text)).toContain(
      '\nA full disk refuses writes, see the limits [reference/disks#sizes] and ottla topic trim.\n',
    )
  })

  it.each([
    'Disks',
    'disks.md',
    'operating/disks',
    'docs/operating/disks.md.',
    './docs/operating/disks.md',
    'docs\\operating\\disks.md',
  ])('is found as %s', (name) => {
    expect(lookUp(name)).toBe(lookUp('disks'))
  })

  it('is cut to a heading and its subsections', () => {
    expect(lookUp('disks#several-disks').match(/^#.*/gm)).toEqual([
      '## Several disks',
      '### Moving',
    ])
    expect(lookUp('disks#flag')).toBe(
      'problem: docs/operating/disks.md has no heading "flag"; did you mean flags?',
    )
  })
})

describe('a search', () => {
  it('needs one of the words, and puts a heading first', () => {
    expect(commandsIn(lookUp('several disks'))).toEqual([
      'disks#several-disks',
      'disks',
      'reference/disks#sizes',
      'disks#moving',
    ])
    expect(commandsIn(lookUp('lag of zebras and giraffes'))).toEqual(['reference/disks#sizes'])
  })

  it('prints the whole answer to a frequent question, unless a list is asked for', () => {
    expect(lookUp('quorum')).toMatch(/^## What is a quorum\?\n\nMost nodes.\n\nEach has a/)
    expect(commandsIn(textOf(manual.search('quorum')))).toEqual([
      'nodes#what-is-a-quorum',
      'operating/cluster',
    ])
    expect(lookUp('faq')).toMatch(/^# Questions on a quorum/)
  })

  it('only lists a frequent question whose heading lacks a word of the query', () => {
    expect(commandsIn(lookUp('quorum size'))).toContain('nodes#what-is-a-quorum')
    expect(commandsIn(lookUp('most nodes'))[0]).toBe('nodes#what-is-a-quorum')
    expect(lookUp('most nodes')).not.toContain('## What')
  })

  it('for a key leaves out the questions', () => {
    expect(commandsIn(lookUp('node.id'))).toEqual(['operating/cluster'])
  })

  it('takes a question', () => {
    expect(lookUp('How do I set a flag?')).toBe(lookUp('set flag'))
  })

  it('matches the start of a word, and shows its sentence', () => {
    expect(lookUp('LAG')).toBe(
      'Limits: Sizes\n  The lag of several disks grows.\n  ottla help reference/disks#sizes\n',
    )
  })

  it.each(['nothing', '(', '../../etc/passwd'])('for %s finds nothing', (query) => {
    expect(lookUp(query)).toMatch(/^problem: no command or page has /)
  })
})

it.each([
  ['wipe data', 'everyday#wipe-all-data'],
  ['kafka-ui', 'guides/console#instead-of-kafka-ui-akhq-or-kafdrop'],
  ['gitlab', 'replace-kafka-in-ci#gitlab-ci'],
  ['rack awareness', 'operating/cluster#racks'],
  ['client.rack', 'operating/cluster#fetch-from-followers-with-clientrack'],
  ['webhook dead letters', 'webhooks#dead-letters'],
])('the real manual answers "%s" first with %s', { tags: 'system' }, (query, first) => {
  const commands = COMMANDS.map(({ name }) => name)
  const real = new Manual(readManual(), commands, styleFor(false))
  expect(commandsIn(textOf(real.lookUp(query)))[0]).toBe(first)
})

it.each([
  ['message too large', 'Message too large'],
  ['create topics at startup', 'How do I create topics automatically at startup'],
  ['Is it possible to purge the messages of a topic?', 'How do I delete all messages in a topic'],
  ['increasing partitions', 'How do I increase the number of partitions'],
])('the real manual answers "%s" with a frequent question', { tags: 'system' }, (query, start) => {
  const text = textOf(new Manual(readManual(), [], styleFor(false)).lookUp(query))
  expect(text.split('\n')[0]).toContain(`## ${start}`)
  expect(text).not.toContain('MQTT')
})

it('each link in the real pages names a page', { tags: 'system', timeout: 120_000 }, () => {
  const pages = readManual()
  const commands = COMMANDS.map(({ name }) => name)
  const real = new Manual(pages, commands, styleFor(true))
  const printed = [...pages.keys()].map((path) => textOf(real.lookUp(path))).join('')
  const dimmed = printed.split('\u001b[2m').map((part) => part.split('\u001b')[0]!)
  const names = new Set(dimmed.flatMap((part) => /^\[([a-z/-]+(?:#.+)?)\]$/.exec(part)?.[1] ?? []))
  expect(names).toContain('operating/cluster')
  const isPage = (name: string) => textOf(real.lookUp(name)).includes('This is from')
  expect([...names].filter((name) => commands.includes(name) || !isPage(name))).toEqual([])
})

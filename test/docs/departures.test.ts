import { expect, it } from 'vitest'
import { type Departure, DROPPED } from '../../src/config/like/departures.ts'
import { RELEASES, type Release } from '../../src/config/like/releases.ts'
import { sourcesBelow, withoutComments } from '../repository/sources.ts'
import { DROPPED_BY_FACTS, DROPPED_ITEMS, KEPT } from './departures.ts'
import { readPage } from './markdown.ts'

const items = [
  ...readPage('docs/reference/differences-from-kafka.md').matchAll(/^- (.*(?:\n {2}.*)*)/gm),
].map(([, text]) => text!.replace(/\s+/g, ' '))

function markOf(releases: readonly Release[]): string {
  return releases === RELEASES ? '† ' : `† (${releases.join(', ').replaceAll('kafka-', '')}) `
}

const rows = [
  ...Object.entries(DROPPED).map(([name, releases]) => ({
    item: DROPPED_ITEMS[name as Departure],
    mark: markOf(releases),
  })),
  ...Object.entries(DROPPED_BY_FACTS).map(([item, releases]) => ({ item, mark: markOf(releases) })),
  ...Object.entries(KEPT).flatMap(([reason, kept]) =>
    kept.map((item) => ({ item, mark: reason.includes('has no code') ? '‡ ' : '' })),
  ),
]

it('each departure from Kafka names one item of the page', () => {
  expect(Object.keys(DROPPED_ITEMS).sort()).toEqual(Object.keys(DROPPED).sort())
  const counts = rows.map(({ item }) => [item, items.filter((text) => text.includes(item)).length])
  expect(counts.filter(([, count]) => count !== 1)).toEqual([])
})

it('each item of the page has a departure, and the mark of what `--like` does with it', () => {
  const wrong = items.filter((text) => {
    const marks = new Set(rows.filter(({ item }) => text.includes(item)).map(({ mark }) => mark))
    return marks.size !== 1 || !marks.has(/^[†‡] (\(.*?\) )?/.exec(text)?.[0] ?? '')
  })
  expect(wrong).toEqual([])
})

it('the broker asks for each departure that `--like` drops', () => {
  const asked = sourcesBelow('src').flatMap(({ text }) =>
    [...withoutComments(text).matchAll(/\bdeparts(?:For)?\([^()']*'([^']+)'/g)].map(
      ([, name]) => name,
    ),
  )
  expect(Object.keys(DROPPED).filter((name) => !asked.includes(name))).toEqual([])
})

it('a test names each departure that `--like` drops', () => {
  const tests = sourcesBelow('test/unit').filter(({ path }) => path.includes('/like/'))
  const isTested = (name: string) => tests.some(({ text }) => text.includes(`'${name}'`))
  expect(Object.keys(DROPPED).filter((name) => !isTested(name))).toEqual([])
})

import { expect, it } from 'vitest'
import {
  DROPPED,
  DROPPED_BY_FACTS,
  type DroppedDeparture,
} from '../../src/config/like/departures.ts'
import { KEPT } from '../../src/config/like/departures-kept.ts'
import { sourcesBelow, withoutComments } from '../repository/sources.ts'
import { readPage } from './markdown.ts'

const items = [
  ...readPage('docs/reference/differences-from-kafka.md').matchAll(/^- (.*(?:\n {2}.*)*)/gm),
].map(([, text]) => text!.replace(/\s+/g, ' '))

function markOf({ releases }: DroppedDeparture): string {
  return releases === undefined ? '† ' : `† (${releases.join(', ').replaceAll('kafka-', '')}) `
}

const rows = [
  ...[...Object.values(DROPPED), ...DROPPED_BY_FACTS].map((row) => ({
    item: row.item,
    mark: markOf(row),
  })),
  ...Object.entries(KEPT).flatMap(([reason, kept]) =>
    kept.map((item) => ({ item, mark: reason.includes('has no code') ? '‡ ' : '' })),
  ),
]

it('each departure from Kafka names one item of the page', () => {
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

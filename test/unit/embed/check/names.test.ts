import { expect, it } from 'vitest'
import { isNearMiss, patternOf, wordsOf } from '../../../../src/embed/check/names.ts'

it.each([
  ['OrderEvents', 'order_events', true],
  ['orderevents', 'order.events', true],
  ['topic1', 'topic-1', true],
  ['ad_click', 'ad_clicks', true],
  ['delivery', 'deliveries', true],
  ['paymnets', 'payments', true],
  ['order.canceled', 'order.cancelled', true],
  ['calender', 'calendar', true],
  ['inventory.stock.restock', 'inventory.stock.reduce', false],
  ['orders', 'orders-dlt', false],
  ['orders', 'orders-retry-0', false],
  ['topic1', 'topic2', false],
  ['topic-1-2', 'topic-12', false],
  ['topic-a', 'topic-b', false],
  ['topica', 'topicb', false],
  ['order.create', 'order.created', false],
  ['price.req', 'price.res', false],
  ['price.request', 'price.reply', false],
  ['ping', 'pong', false],
  ['file.upload', 'file.unload', false],
  ['test-1f3a9c0d', 'test-1f3a9c0e', false],
  ['test-1735600000001', 'test-1735600000010', false],
])('%s is a near miss of %s: %s', (one, other, isNear) => {
  expect(isNearMiss(wordsOf(one), wordsOf(other))).toBe(isNear)
  expect(isNearMiss(wordsOf(other), wordsOf(one))).toBe(isNear)
})

it.each([
  ['orders-2', 'orders-2'],
  ['orders-0b9d7c52-3f1e-4a7b-9c55-1f6f3f1f2a10-dlt', 'orders-*'],
  ['orders1735600000000', 'orders*'],
  ['0b9d7c52-3f1e-4a7b-9c55-1f6f3f1f2a10', '*'],
])('the pattern for %s is %s', (name, pattern) => {
  expect(patternOf(name)).toBe(pattern)
})

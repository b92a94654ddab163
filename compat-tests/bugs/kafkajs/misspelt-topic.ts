/**
 * An ad server writes clicks to `ad_click`, which the broker creates on demand, while everybody
 * reads `ad_clicks`. After https://github.com/risingwavelabs/risingwave-demo-deprecated/pull/4
 */
import assert from 'node:assert/strict'
import type { Test } from './testing.ts'

async function startAdServer(test: Test) {
  const producer = await test.producer()
  return async (ad: string) => {
    const topic = test.mended ? 'ad_clicks' : 'ad_click'
    await producer.send({ topic, messages: [{ key: ad, value: 'clicked' }] })
    return { status: 302, location: `/offers/${ad}` }
  }
}

export default async function redirectsAClick(test: Test): Promise<void> {
  const click = await startAdServer(test)
  assert.deepEqual(await click('shoes'), { status: 302, location: '/offers/shoes' })
  assert.deepEqual(await click('tents'), { status: 302, location: '/offers/tents' })
}

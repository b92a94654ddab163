/**
 * Rendering a report takes longer than the session timeout, and kafkajs sends no heartbeat
 * meanwhile. The member is removed, and the job comes again for ever.
 * After https://github.com/tulios/kafkajs/issues/1083
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Test } from './testing.ts'

async function startRenderer(test: Test) {
  const reports = new Map<string, string>()
  // A broker accepts no session timeout below six seconds, so this test is a long one.
  const sessionTimeout = test.mended ? 30_000 : 6_000
  const consumer = await test.consumer('jobs', { groupId: 'renderer', sessionTimeout })
  await consumer.run({
    async eachMessage({ message }) {
      if (reports.has(`${message.key}`)) return
      await sleep(7_000)
      reports.set(`${message.key}`, `${message.key}.${message.value}`)
    },
  })
  return reports
}

export default async function rendersAReport(test: Test): Promise<void> {
  const reports = await startRenderer(test)
  await test.send('jobs', ['sales'], 'pdf')
  await test.until('the report is rendered', () => reports.size === 1)
  assert.equal(reports.get('sales'), 'sales.pdf')
}

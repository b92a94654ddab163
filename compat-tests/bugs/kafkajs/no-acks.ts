/**
 * An audit log is written with acks=0, so nobody notices when a broker does not store a record.
 * After https://github.com/fluent/fluent-plugin-kafka/pull/70
 */
import assert from 'node:assert/strict'
import { names, type Test } from './testing.ts'

async function startAuditLog(test: Test) {
  const acks = test.mended ? -1 : 0
  const producer = await test.producer({ idempotent: acks === -1 })
  return (entry: string) => producer.send({ topic: 'audit', acks, messages: [{ value: entry }] })
}

export default async function keepsEachEntry(test: Test): Promise<void> {
  const audit = await startAuditLog(test)
  const entries = names('login', 10)
  for (const entry of entries) await audit(entry)
  assert.deepEqual(await test.read('audit', 10), entries)
}

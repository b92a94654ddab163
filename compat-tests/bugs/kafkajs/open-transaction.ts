/**
 * A transfer that is refused halfway is neither committed nor aborted. Until it times out, it holds
 * up all who read committed records. After https://github.com/apache/flink-connector-kafka/pull/296
 */
import assert from 'node:assert/strict'
import type { Test } from './testing.ts'

async function startBank(test: Test) {
  const accounts = new Set(['ann', 'bob'])
  const producer = await test.producer({ transactionalId: 'transfers' })
  return async (from: string, to: string, cents: number) => {
    const transaction = await producer.transaction()
    const book = (key: string, amount: number) =>
      transaction.send({ topic: 'bookings', messages: [{ key, value: `${key} ${amount}` }] })
    await book(from, -cents)
    if (!accounts.has(to)) {
      if (test.mended) await transaction.abort()
      return 'no such account'
    }
    await book(to, cents)
    await transaction.commit()
    return 'booked'
  }
}

export default async function booksOnlyGoodTransfers(test: Test): Promise<void> {
  const transfer = await startBank(test)
  assert.equal(await transfer('ann', 'bob', 30), 'booked')
  assert.equal(await transfer('ann', 'eve', 99), 'no such account')
  assert.deepEqual(await test.read('bookings', 2), ['ann -30', 'bob 30'])
}

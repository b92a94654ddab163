/**
 * A service commits the offset of the record that it has handled instead of the next one, so each
 * start repeats a record of each partition. After https://github.com/tulios/kafkajs/issues/540
 */
import assert from 'node:assert/strict'
import { names, type Test } from './testing.ts'

async function startProfiles(test: Test) {
  const plans = new Map<string, string>()
  const consumer = await test.consumer('signups', { groupId: 'profiles' })
  await consumer.run({
    autoCommit: false,
    async eachMessage({ topic, partition, message }) {
      plans.set(`${message.key}`, `${message.value}`)
      const offset = test.mended ? `${Number(message.offset) + 1}` : message.offset
      // A commit fails in a rebalance, and kafkajs would stop if the handler threw that error.
      await consumer.commitOffsets([{ topic, partition, offset }]).catch(consumer.logger().warn)
    },
  })
  return plans
}

export default async function storesEachProfile(test: Test): Promise<void> {
  const plans = await startProfiles(test)
  await test.send('signups', names('user', 10), 'free')
  await test.until('all users have a profile', () => plans.size === 10)
  assert.equal(plans.get('user-07'), 'free')
}

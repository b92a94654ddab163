import { expect, test } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import { DeadLetters } from '../../../../src/broker/share/dead-letters.ts'
import { SharePartitions } from '../../../../src/broker/share/share-partitions.ts'
import { ShareSessions } from '../../../../src/broker/share/share-sessions.ts'
import { turns } from '../../manual-clock.ts'
import { World } from '../replica/world.ts'

async function begin() {
  const world = await World.with({})
  const { clock, logger, config, metadata, replicas } = world
  const nowhere = () => Promise.reject(new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE))
  const partitions = new SharePartitions({
    ...{ clock, logger, config, metadata, logs: replicas },
    // No records are acquired in these tests.
    states: { read: nowhere, write: nowhere },
    deadLetters: new DeadLetters({
      ...{ clock, logger, config, metadata },
      topics: { createOwnTopics: nowhere },
      sink: { append: nowhere },
    }),
  })
  const sessions = new ShareSessions(config, partitions)
  const session = sessions.open({ groupId: 'g', memberId: 'm', epoch: 0 }, world.caller())
  return { world, partitions, session }
}

test('a long session releases partitions of deleted topics', async () => {
  const { world, partitions, session } = await begin()
  const keyOf = (topicId: string) => ({ groupId: 'g', topicId, partition: 0 })
  const staying = keyOf(await world.create('staying', 1))
  const leaving = keyOf(await world.create('leaving', 1))
  for (const key of [staying, leaving]) {
    session.add(key)
    partitions.get(key)
  }
  world.delete('leaving')
  await turns()
  session.forget(leaving)
  session.forget(staying)
  await turns()
  expect(partitions.known(leaving)).toBeUndefined()
  // The member may still hold records of this one.
  expect(partitions.known(staying)).toBeDefined()
})

test('the number of partitions in all sessions is limited', async () => {
  const { partitions } = await begin()
  const keyOf = (partition: number) => ({ groupId: 'g', topicId: 't', partition })
  const most = 200_000
  for (let partition = 0; partition < most; partition++) partitions.hold(keyOf(partition))
  expect(() => partitions.hold(keyOf(most))).toThrow(
    new KafkaError(ErrorCode.SHARE_SESSION_LIMIT_REACHED),
  )
  partitions.hold(keyOf(0))
  partitions.drop(keyOf(1))
  await turns()
  partitions.hold(keyOf(most))
})

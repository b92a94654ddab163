import { expect, test } from 'vitest'
import { ErrorCode } from '#protocol'
import { shareFetch } from '../../../../src/broker/api/handlers/share-fetch.ts'
import type { Controller } from '../../../../src/broker/controller/controller.ts'
import { SharePartitionManager } from '../../../../src/broker/share/share-partition-manager.ts'
import {
  SharePartitions,
  type SharePartitionsOptions,
} from '../../../../src/broker/share/share-partitions.ts'
import { turns } from '../../manual-clock.ts'
import { watch } from '../../watch.ts'
import { World } from '../replica/world.ts'
import { received } from './handler-client.ts'

test('above the session limit a request waits, but not after its client has disconnected', async () => {
  const config = { 'group.share.max.share.sessions': '1' }
  const world = await World.with({}, { config })
  const { clock, metadata } = world
  const sharePartitionManager = new SharePartitionManager({
    ...{ clock, connectionClock: clock, config: world.config, metadata },
    memory: world.replicas.fetchMemory,
    // Members that request no partitions need no session.
    partitions: new SharePartitions({} as SharePartitionsOptions),
  })
  const controller: Pick<Controller, 'finalizedFeatures'> = {
    finalizedFeatures: () => ({ levels: new Map([['share.version', 1]]), epoch: 0 }),
  }
  const send = (memberId: string, caller = world.caller()) => {
    const context = world.call(1, 'app', caller)
    // The handler uses nothing else of the controller.
    const broker = {
      ...context.broker,
      sharePartitionManager,
      controller: controller as Controller,
    }
    const fields = { groupId: 'g', memberId, shareSessionEpoch: 0, topics: [] }
    const limits = { maxWaitMs: 60_000, minBytes: 1, maxBytes: 1, maxRecords: 0, batchSize: 1 }
    const draft = { ...fields, ...limits, forgottenTopicsData: [] }
    const request = received('ShareFetch', 1, draft)
    return watch(Promise.resolve(shareFetch({ ...context, broker }, request)))
  }
  const first = send('one')
  await turns()
  expect(first.value).toMatchObject({ errorCode: ErrorCode.NONE })
  const timers = clock.timerCount
  const caller = world.caller()
  const [waiting, leaving] = [send('two'), send('three', caller)]
  await turns()
  expect([waiting.settled, leaving.settled]).toEqual([false, false])
  caller.close()
  await turns()
  expect(leaving.settled).toBe(true)
  await clock.advance(60_000)
  expect(waiting.value).toMatchObject({ errorCode: ErrorCode.SHARE_SESSION_LIMIT_REACHED })
  expect(clock.timerCount).toBe(timers)
})

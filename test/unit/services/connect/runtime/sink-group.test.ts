/** A sink and those who change its group from outside. The sink runs in this process. */

import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { commitOffsets, committedOffsets } from '../../../../../src/client/committed-offsets.ts'
import { describeConsumerGroups } from '../../../../../src/client/group-descriptions.ts'
import { GroupMember, removeMember } from '../../../../../src/client/group-member.ts'
import { deleteGroups, deleteOffsets } from '../../../../../src/client/groups.ts'
import type { KafkaClient } from '../../../../../src/client/kafka-client.ts'
import { type EmbeddedBroker, startBroker } from '../../../../../src/embed/index.ts'
import { nodeHttp } from '../../../../../src/env/node/http/http.ts'
import { openObjectStore } from '../../../../../src/env/node/stores/open-store.ts'
import type { Config } from '../../../../../src/services/connect/plugins/definition.ts'
import type { StartSink } from '../../../../../src/services/connect/plugins/task.ts'
import { countsIn } from '../../../../../src/services/connect/runtime/description.ts'
import { groupOf, SINK_INSTANCE_ID } from '../../../../../src/services/connect/runtime/names.ts'
import { alterOffsets, resetOffsets } from '../../../../../src/services/connect/runtime/offsets.ts'
import { taskSettingsOf } from '../../../../../src/services/connect/runtime/prepare.ts'
import { workWith } from '../../../../../src/services/connect/runtime/worker/work.ts'
import { validate } from '../../../../../src/services/connect/validation/validate.ts'
import { clusterClient } from '../../../../cluster-client.ts'
import { plugins } from '../../../../slow/connect-runtime/plugins.ts'

const LIMITS = {
  ...{ hosts: [], folders: [], dataFolders: [] },
  ...{ variables: [], files: [], lendsAwsCredentials: false },
}

let broker: EmbeddedBroker
let client: KafkaClient

beforeAll(async () => {
  broker = await startBroker()
  client = await clusterClient(broker.bootstrapServers)
})
afterAll(() => {
  client.close()
  return broker.close()
})

/** The target of a sink that keeps its own positions, as a database does. */
class Target {
  readonly rows: unknown[] = []
  readonly reports: unknown[] = []
  readonly #name: string
  readonly #client: KafkaClient
  readonly #offsets = new Map<string, number>()

  constructor(name: string, own = client) {
    this.#name = name
    this.#client = own
  }

  run(config: Config = { topics: this.#name }) {
    const all = { name: this.#name, 'connector.class': 'Lines', ...config }
    const defaults = { 'key.converter': 'StringConverter', 'value.converter': 'StringConverter' }
    const plan = taskSettingsOf(validate(all, { plugins, defaults }).settings!)
    const stopping = new AbortController()
    const load = async () => ({ sink: this.#start })
    const result = workWith({ http: nodeHttp, openStore: openObjectStore, load })(
      {
        ...{ jobId: '1', plan, limits: LIMITS, secrets: [], referredKeys: [] },
        ...{ counts: countsIn({}), logLevel: 'INFO', topicsVersion: '1' },
      },
      {
        ...{ client: this.#client, signal: stopping.signal, onNotice: () => undefined },
        ...{ mayRead: async () => true, refusal: async () => undefined },
        report: (report) => this.reports.push(report),
      },
    )
    const ended = Promise.allSettled([result])
    const stop = async () => {
      stopping.abort()
      await ended
    }
    onTestFinished(stop)
    return { result, stop }
  }

  has(...rows: string[]) {
    return expect.poll(() => this.rows).toEqual(rows)
  }

  readonly #start: StartSink = async ({ countWritten }) => {
    const versions = new Map<string, string>()
    return {
      open: async (partitions) =>
        partitions.flatMap(({ topic, partition, offsetsVersion }) => {
          versions.set(topic, offsetsVersion)
          const offset = this.#offsets.get(offsetsVersion)
          return offset === undefined ? [] : { topic, partition, offset }
        }),
      put: async ({ records, positions }) => {
        const rows = records.map(({ value }) => value.value).filter((row) => row !== 'skipped')
        this.rows.push(...rows)
        countWritten(rows.length)
        for (const { topic, offset } of positions) this.#offsets.set(versions.get(topic)!, offset)
        return positions
      },
      close: async () => undefined,
    }
  }
}

const rewind = (topic: string, own = client) =>
  commitOffsets(own, { groupId: groupOf(topic) }, [{ topic, partition: 0, offset: 0 }])
const deletion = async (name: string, own = client) =>
  (await deleteGroups(own, [groupOf(name)])).get(groupOf(name))?.code
const offsetOf = async (name: string) => (await committedOffsets(client, groupOf(name)))[0]?.offset

it('keeps others from changing its offsets while it runs, and replays a later reset', async () => {
  await broker.produce('running', ['a'])
  const target = new Target('running')
  const { stop } = target.run()
  await target.has('a')
  await expect(rewind('running')).rejects.toMatchObject({ code: ErrorCode.UNKNOWN_MEMBER_ID })
  expect(await deletion('running')).toBe(ErrorCode.NON_EMPTY_GROUP)
  const partitions = [{ topic: 'running', partition: 0 }]
  expect(await deleteOffsets(client, 'connect-running', partitions)).toMatchObject([
    { refusal: { code: ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC } },
  ])
  expect(await describeConsumerGroups(client, ['connect-running'])).toMatchObject([
    { state: 'Stable', members: [{ assignment: partitions }] },
  ])
  await stop()
  await rewind('running')
  target.run()
  await target.has('a', 'a')
})

it('counts the records that its target has, and not those that it was handed', async () => {
  await broker.produce('counted', ['a', 'skipped', 'b'])
  const target = new Target('counted')
  const { stop } = target.run()
  await target.has('a', 'b')
  await stop()
  expect(target.reports.at(-1)).toMatchObject({ progress: { counts: { read: 3, written: 2 } } })
})

it('subscribes to a topic that its pattern finds later', async () => {
  await broker.produce('later.1', ['a'])
  const target = new Target('later')
  target.run({ 'topics.regex': 'later\\..' })
  await target.has('a')
  await broker.produce('later.2', ['b'])
  await target.has('a', 'b')
  const [result] = await deleteOffsets(client, 'connect-later', [
    { topic: 'later.2', partition: 0 },
  ])
  expect(result?.refusal?.code).toBe(ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC)
})

it('does not overwrite a reset that was made while it was out of its group', async () => {
  await broker.produce('removed', ['a'])
  const target = new Target('removed')
  const { result } = target.run()
  await expect.poll(() => offsetOf('removed')).toBe(1)
  await removeMember(client, 'connect-removed', '', SINK_INSTANCE_ID)
  await rewind('removed')
  await broker.produce('removed', ['b'], { waitForConsumers: false })
  await expect(result).rejects.toMatchObject({ failure: { kind: 'unavailable' } })
  expect([target.rows, await offsetOf('removed')]).toEqual([['a', 'b'], 0])
})

it('starts again for such a reset without a new record', async () => {
  await broker.produce('idle', ['a'])
  const { result } = new Target('idle').run()
  await expect.poll(() => offsetOf('idle')).toBe(1)
  await removeMember(client, 'connect-idle', '', SINK_INSTANCE_ID)
  await expect(result).rejects.toThrow('was removed from its group connect-idle')
})

it('says that it repeats nothing after its group was deleted', async () => {
  await broker.produce('deleted', ['a'])
  const target = new Target('deleted')
  const { stop } = target.run()
  await target.has('a')
  await stop()
  expect(JSON.stringify(target.reports)).not.toContain('were deleted')
  expect(await deletion('deleted')).toBeUndefined()
  await broker.produce('deleted', ['b'])
  target.run()
  await target.has('a', 'b')
  expect(JSON.stringify(target.reports)).toContain('group connect-deleted were deleted or')
})

it('leaves a member if it is killed, which the REST API removes', async () => {
  await broker.produce('killed', ['a', 'b'])
  const connector = { name: 'killed', type: 'sink' } as const
  const leaveMember = async () => {
    const member = new GroupMember(client, 'connect-killed', { instanceId: SINK_INSTANCE_ID })
    await member.join(['killed'])
    member.close()
  }
  const partition = { kafka_topic: 'killed', kafka_partition: 0 }
  await leaveMember()
  await alterOffsets(client, connector, [{ partition, offset: { kafka_offset: 1 } }])
  expect(await offsetOf('killed')).toBe(1)
  await leaveMember()
  await resetOffsets(client, connector)
  expect(await offsetOf('killed')).toBeUndefined()
})

it('is a member at once, and does not wait for the first rebalance', async () => {
  await using slow = await startBroker({
    properties: { 'group.initial.rebalance.delay.ms': 200_000 },
  })
  const own = await clusterClient(slow.bootstrapServers)
  onTestFinished(() => own.close())
  await slow.produce('early', ['a'])
  const target = new Target('early', own)
  const { stop } = target.run()
  await target.has('a')
  await expect(rewind('early', own)).rejects.toMatchObject({ code: ErrorCode.UNKNOWN_MEMBER_ID })
  expect(await deletion('early', own)).toBe(ErrorCode.NON_EMPTY_GROUP)
  await stop()
  await rewind('early', own)
})

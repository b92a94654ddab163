import { expect, it } from 'vitest'
import { OWN_CLIENT_ID } from '../../../../src/broker/api/services-of-nodes.ts'
import type { BrokerClient } from '../../../broker-client.ts'
import { errorOf, reportOfRefusals, started } from './both-ways.ts'

const LIKE = { 'ottla.like': 'kafka-4.4' }

const refusedLines = () => reportOfRefusals().match(/(?<=^ {4}).*/gm) ?? []

function create(client: BrokerClient, name: string, clientId: string) {
  const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
  return client.send('CreateTopics', 4, { topics, timeoutMs: 0 }, clientId)
}

it('merges equal refusals, escapes names, and lists ten for a cause', async () => {
  const { client } = await started(LIKE)
  for (const _ of ['once', 'again']) await create(client, 'b', 'red\u001b\n')
  expect(refusedLines()).toEqual([
    expect.stringContaining('client red\\u001b\\u000a: CreateTopics for topic b got REQUEST_TIMED'),
  ])
  for (let index = 0; index < 20; index++) await create(client, `t${index}`, 'app')
  expect(refusedLines().slice(9)).toEqual([expect.stringContaining('topic t8'), 'and more'])
})

it('leaves out own requests, and errors that come without the release too', async () => {
  const { client } = await started(LIKE)
  const configs = [{ name: 'segment.bytes', value: '100' }]
  const resources = [{ resourceType: 2, resourceName: 'a', configs }]
  const own = await client.send('AlterConfigs', 1, { resources }, OWN_CLIENT_ID)
  const request = { topics: [{ name: 'b' }], allowAutoTopicCreation: false }
  const { topics } = await client.send('Metadata', 8, request)
  expect(errorOf(own.responses[0])).toBe('INVALID_CONFIG')
  expect(errorOf(topics[0])).toBe('UNKNOWN_TOPIC_OR_PARTITION')
  expect(reportOfRefusals()).toBe('')
})

it.each([
  [{}, 1_000, 1],
  [{}, 50, 0],
  [{ 'group.min.session.timeout.ms': '2000' }, 1_000, 0],
])('with %j, a session of %i ms has %i notes', async (settings, sessionTimeoutMs, count) => {
  const { client, context } = await started({ ...LIKE, ...settings })
  await context.groups.coordinatorOf('g')
  const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
  const join = { groupId: 'g', memberId: '', protocolType: 'other', protocols, sessionTimeoutMs }
  expect(errorOf(await client.send('JoinGroup', 3, join, 'app'))).toBe('INVALID_SESSION_TIMEOUT')
  const line = 'client app: JoinGroup for group g got INVALID_SESSION_TIMEOUT'
  expect(refusedLines()).toEqual(Array(count).fill(line))
})

it.each([
  [{ 'ottla.like': 'kafka-3.6' }, 13, 1],
  [LIKE, 0, 1],
  [{ 'ottla.old.clients.enable': 'false', ...LIKE }, 0, 0],
])('with %j, ListOffsets or Metadata v%i has %i notes', async (settings, version, count) => {
  const { client } = await started(settings)
  const sent =
    version === 0
      ? client.send('ListOffsets', version, { replicaId: -1, topics: [] }, 'app')
      : client.send('Metadata', version, { topics: [] }, 'app')
  await expect(sent).rejects.toThrow('closed')
  const line = expect.stringMatching(`^client app: \\w+ v${version} got a closed connection`)
  expect(refusedLines()).toEqual(Array(count).fill(line))
})

it('names a kind of group that the release has not enabled', async () => {
  const { client } = await started({ 'ottla.like': 'kafka-3.9' })
  await client.send('ConsumerGroupHeartbeat', 0, { groupId: 'g', memberId: '', memberEpoch: 0 })
  expect(reportOfRefusals()).toMatch(/kind of group\.\n.* for group g got UNSUPPORTED_VERSION/)
})

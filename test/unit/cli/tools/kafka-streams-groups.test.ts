import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type EmbeddedBroker, startBroker } from '../../../../src/embed/index.ts'
import { HostileClient } from '../../../hostile/hostile-client.ts'
import { tool } from './tool-run.ts'

let broker: EmbeddedBroker

beforeAll(async () => {
  broker = await startBroker()
  await broker.createTopics(['lines'])
})
afterAll(() => broker.close())

function call(line: string) {
  const server = ['--bootstrap-server', `127.0.0.1:${broker.port}`]
  return tool(['kafka-streams-groups', ...line.split(' '), ...server])
}

async function run(line: string): Promise<string> {
  const { code, stdout, stderr } = await call(line)
  expect([code, stderr], line).toEqual([0, ''])
  return stdout
}

async function heartbeat(memberEpoch: number): Promise<void> {
  const connection = await HostileClient.connect(broker.port)
  const none = { sourceTopicRegex: [], repartitionSinkTopics: [], copartitionGroups: [] }
  const inner = { stateChangelogTopics: [], repartitionSourceTopics: [] }
  const reads = { subtopologyId: '0', sourceTopics: ['lines'] }
  await connection.send('StreamsGroupHeartbeat', 0, {
    ...{ groupId: 'app', memberId: 'm', memberEpoch, endpointInformationEpoch: -1 },
    ...{ rebalanceTimeoutMs: 1_000, processId: 'p', clientTags: [] },
    ...{ activeTasks: [], standbyTasks: [], warmupTasks: [] },
    topology:
      memberEpoch < 0 ? null : { epoch: 0, subtopologies: [{ ...reads, ...none, ...inner }] },
  })
}

describe('kafka-streams-groups', () => {
  it('lists and describes a group', async () => {
    await heartbeat(0)
    await expect
      .poll(() => run('--describe --group app'))
      .toBe(
        'GROUP           TOPIC           PARTITION  OFFSET-LAG\n' +
          'app             lines           0          0\n',
      )
    expect(await run('--describe --group app --verbose')).toMatch(
      /^GROUP {11}TOPIC {11}PARTITION {2}CURRENT-OFFSET {2}LEADER-EPOCH {4}LOG-END-OFFSET {2}OFFSET-LAG {5}\napp {13}lines {11}0 {10}- {15}- {15}0 {15}0 {14}\n$/,
    )
    expect(await run('--describe --all-groups --members')).toMatch(
      /^GROUP {11}MEMBER {10}PROCESS {9}CLIENT-ID {7}ASSIGNMENTS\napp {13}m {15}p {15}\S* +ACTIVE: 0:\[0\]; \n$/,
    )
    expect(await run('--describe --group app --members --verbose')).toMatch(
      /^GROUP {11}TARGET-ASSIGNMENT-EPOCH {3}TOPOLOGY-EPOCH MEMBER {10}MEMBER-PROTOCOL MEMBER-EPOCH {4}PROCESS .+\napp {13}\d+ +0 {14}m {15}streams {9}\d+ +p .+ACTIVE: 0:\[0\]; TARGET-ACTIVE: 0:\[0\]; \n$/,
    )
    expect(await run('--list --state stable')).toBe(
      'GROUP           STATE\napp             Stable\n',
    )

    await heartbeat(-1)
    expect(await run('--describe --group app --members')).toBe('')
    expect(await run('--describe --group app --state --verbose')).toMatch(
      /^\nError: Streams group 'app' has no active members\.\nGROUP {11}COORDINATOR \(ID\) {10}ASSIGNOR {8}STATE {21}GROUP-EPOCH {5}TARGET-ASSIGNMENT-EPOCH {3}#MEMBERS\napp {13}127\.0\.0\.1:\d+ \(1\) +sticky {10}Empty {21}\d+ +\d+ +0\n$/,
    )
  })

  it('a group that does not exist cannot be described', async () => {
    expect(await call('--describe --group none')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/^\nError: .+ due to \S+\.GroupIdNotFoundException: /),
    })
  })
})

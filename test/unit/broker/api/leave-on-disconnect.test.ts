import { beforeEach, expect, test } from 'vitest'
import { ErrorCode } from '#protocol'
import { consumerGroupHeartbeat } from '../../../../src/broker/api/handlers/consumer-group-heartbeat.ts'
import { joinGroup } from '../../../../src/broker/api/handlers/join-group.ts'
import { leaveGroup } from '../../../../src/broker/api/handlers/leave-group.ts'
import { ConnectedClient } from '../../../../src/broker/server/connected-client.ts'
import { client } from '../group/api-client.ts'
import { GROUP, type GroupWorld, groupWorld } from '../group/group-world.ts'

/** A connection that reports how many callbacks wait for it to close. */
class Connection extends ConnectedClient {
  waiting = 0

  constructor() {
    const origin = {
      remoteAddress: '127.0.0.1',
      listenerName: 'PLAINTEXT',
      mayBeNode: false,
      sendsFiles: false,
    }
    super(1, origin, () => ({ host: 'broker.example', port: 9092 }))
  }

  override onClose(run: () => void): () => void {
    this.waiting++
    const forget = super.onClose(run)
    return () => {
      this.waiting--
      forget()
    }
  }
}

let connection: Connection
let world: GroupWorld

beforeEach(async () => {
  connection = new Connection()
  world = await groupWorld({ 'ottla.group.leave.on.disconnect': 'true' })
})

const join = client('JoinGroup', joinGroup)
const leave = client('LeaveGroup', leaveGroup)
const heartbeat = client('ConsumerGroupHeartbeat', consumerGroupHeartbeat)

const joining = {
  groupId: GROUP,
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 10_000,
  memberId: '',
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
}

test.each([2, 5])('a connection forgets members that left with LeaveGroup v%i', async (version) => {
  for (let turn = 0; turn < 3; turn++) {
    const { errorCode, memberId } = await join(world, 3, joining, connection)
    expect(errorCode).toBe(ErrorCode.NONE)
    expect(connection.waiting).toBe(1)
    const leaving = version < 3 ? { memberId } : { members: [{ memberId }] }
    await leave(world, version, { groupId: GROUP, ...leaving }, connection)
    expect(connection.waiting).toBe(0)
  }
})

test('a connection forgets members that left with the consumer protocol, and accepts them again', async () => {
  const member = { groupId: GROUP, memberId: 'me' }
  const first = { rebalanceTimeoutMs: 10_000, subscribedTopicNames: ['t'], topicPartitions: [] }
  for (let turn = 0; turn < 3; turn++) {
    await heartbeat(world, 1, { ...member, memberEpoch: 0, ...first }, connection)
    expect(connection.waiting).toBe(1)
    await heartbeat(world, 1, { ...member, memberEpoch: -1 }, connection)
    expect(connection.waiting).toBe(0)
  }
  await heartbeat(world, 1, { ...member, memberEpoch: 0, ...first }, connection)
  connection.close()
  await world.clock.settle()
  const described = await world.groups.describeConsumer(GROUP)
  expect(described?.members).toEqual([])
})

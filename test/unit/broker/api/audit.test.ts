import { expect, test } from 'vitest'
import { type ApiName, ErrorCode } from '#protocol'
import type { ApiTable } from '../../../../src/broker/api/api-row.ts'
import { auditedApis } from '../../../../src/broker/api/audit.ts'
import type { RequestContext } from '../../../../src/broker/api/request-context.ts'
import { reservedPorts } from '../../../../src/env/free-ports.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { user } from '../../../../src/security/principal.ts'
import { HOST } from '../../../host.ts'
import { HostileClient } from '../../../hostile/hostile-client.ts'
import { startTestBroker } from '../../../start-broker.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'

async function told(name: ApiName, request: object, response: object): Promise<LogLine[]> {
  const lines: LogLine[] = []
  const table = { [name]: { versions: [0, 0], handle: () => response } } as unknown as ApiTable
  const apis = auditedApis(table, recordingLogger(lines), new NodeClock())
  const caller = { principal: user('ann'), remoteAddress: '10.0.0.1' }
  await apis[name]!.handle({ caller, clientId: 'c' } as RequestContext, request as never)
  return lines
}

test.each<[ApiName, object, string]>([
  ['AddRaftVoter', { voterId: 4 }, '4'],
  ['RemoveRaftVoter', { voterId: 4 }, '4'],
  ['AlterReplicaLogDirs', { dirs: [{ path: '/b', topics: [{ name: 't' }] }] }, 't /b'],
  ['AlterShareGroupOffsets', { groupId: 'g' }, 'g'],
  ['DeleteShareGroupOffsets', { groupId: 'g' }, 'g'],
  ['WriteTxnMarkers', { markers: [{ topics: [{ name: 't' }] }] }, 't'],
])('%s is logged', async (name, request, what) => {
  const lines = await told(name, request, { errorCode: ErrorCode.NONE })
  expect(lines).toMatchObject([{ message: 'changed', fields: { api: name, what: [what] } }])
})

test('refused partitions of a transaction are logged', async () => {
  const partitionErrorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED
  const response = { resultsByTopicV3AndBelow: [{ resultsByPartition: [{ partitionErrorCode }] }] }
  const lines = await told('AddPartitionsToTxn', {}, response)
  expect(lines).toMatchObject([{ message: 'refused', fields: { principal: 'User:ann' } }])
})

test('changes through a controller listener are logged (KIP-919)', async () => {
  const lines: LogLine[] = []
  const logger = recordingLogger(lines, ['info'])
  const [port] = await reservedPorts(new NodeNetwork({ logger }), HOST, 1)
  const settings = {
    listeners: `PLAINTEXT://${HOST}:0,CONTROLLER://${HOST}:${port}`,
    'controller.listener.names': 'CONTROLLER',
    'ottla.audit.log.enable': 'true',
  }
  const broker = await startTestBroker(settings, logger)
  const client = await HostileClient.connect(port!, HOST)
  const topic = { name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  await client.send('CreateTopics', 5, { topics: [topic], timeoutMs: 30_000 })
  client.destroy()
  await broker.close()
  const changes = lines.filter(({ message }) => message === 'changed')
  expect(changes).toMatchObject([{ fields: { api: 'CreateTopics', what: ['t'] } }])
})

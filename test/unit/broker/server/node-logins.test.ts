// Controllers that log in to each other with SCRAM users, which only the metadata has.
import { expect, it, onTestFinished } from 'vitest'
import { reservedPorts } from '../../../../src/env/free-ports.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { NodeRandom } from '../../../../src/env/node/random.ts'
import { authenticate } from '../../../../src/security/sasl/sasl-client.ts'
import { BrokerClient } from '../../../broker-client.ts'
import { HOST } from '../../../host.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { tool } from '../../cli/tools/tool-run.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'

const IDS = [0, 1]

/** Two voters, each with a stored user of its own. At first their settings have those users too. */
async function startPair() {
  const log: LogLine[] = []
  const logger = recordingLogger(log, ['error'])
  const ports = await reservedPorts(new NodeNetwork({ logger }), HOST, 4)
  const disks = IDS.map(() => new MemoryDisk())
  const nodes: TestBroker[] = []
  const stopAll = () => Promise.all(nodes.splice(0).map((node) => node.close()))
  const stop = (id: number) =>
    nodes
      .splice(
        nodes.findIndex((node) => node.context.config.get('node.id') === id),
        1,
      )[0]
      ?.close()
  onTestFinished(async () => void (await stopAll()))
  const start = async (id: number, more = {}) => {
    const settings = {
      'node.id': String(id),
      listeners: `PLAINTEXT://${HOST}:${ports[id]},CONTROLLER://${HOST}:${ports[2 + id]}`,
      'listener.security.protocol.map': 'CONTROLLER:SASL_PLAINTEXT',
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': IDS.map((each) => `${each}@${HOST}:${ports[2 + each]}`).join(),
      'controlled.shutdown.enable': 'false',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
      'sasl.jaas.config': `ScramLoginModule required username="node-${id}" password="secret";`,
    }
    nodes.push(await startTestBroker({ ...settings, ...more }, logger, undefined, disks[id]))
  }
  const user = async (line: string) =>
    expect(await tool(['user', ...line.split(' '), '-b', `${HOST}:${ports[0]}`])).toMatchObject({
      code: 0,
    })
  const logIn = async (username: string, password: string) => {
    const client = await BrokerClient.connect(ports[2], HOST)
    onTestFinished(() => client.close())
    const send = {
      handshake: (mechanism) => client.send('SaslHandshake', 1, { mechanism }),
      authenticate: (authBytes) => client.send('SaslAuthenticate', 1, { authBytes }),
    }
    await authenticate({ mechanism: 'SCRAM-SHA-512', username, password }, send, new NodeRandom())
    return () => client.send('DescribeCluster', 1, { endpointType: 2 })
  }
  await Promise.all(
    IDS.map((id) => start(id, { 'ottla.sasl.users': 'node-0:secret,node-1:secret' })),
  )
  for (const id of IDS) await user(`create node-${id} -p secret`)
  return { log, start, stop, stopAll, user, logIn }
}

it('start again by the users on their disks, without those that are gone', async () => {
  const { log, start, stopAll, user, logIn } = await startPair()
  for (const line of [
    'create ann -p old',
    'update ann -p new',
    'create bob -p old',
    'delete bob',
  ]) {
    await user(line)
  }
  await stopAll()
  const alone = start(0)
  await expect.poll(() => logIn('ann', 'new')).toBeDefined()
  const ask = await logIn('ann', 'new')
  for (const name of ['ann', 'bob', 'node-0']) {
    await expect(logIn(name, 'old')).rejects.toThrow('invalid credentials')
  }
  // The node's own password counts only for its own name.
  await expect(logIn('ann', 'secret')).rejects.toThrow('invalid credentials')
  await Promise.all([alone, start(1)])
  expect(await ask()).toMatchObject({ errorCode: 0 })
  expect(log).toEqual([])
})

it('log in to each other with a password that an earlier release has stored in NFKC', async () => {
  const { log, start, stop, stopAll, user } = await startPair()
  for (const id of IDS) await user(`update node-${id} -p 80m2`)
  await stopAll()
  log.length = 0
  const login = (id: number) => `ScramLoginModule required username="node-${id}" password="80m²";`
  await Promise.all(IDS.map((id) => start(id, { 'sasl.jaas.config': login(id) })))
  // From now on, only the stored credentials count.
  await user('create ann -p secret')
  await stop(1)
  await start(1, { 'sasl.jaas.config': login(1) })
  await user('create bob -p secret')
  expect(log).toEqual([])
})

it("accept a node's revoked password only until there is a quorum, and say so", async () => {
  const { log, start, stopAll, user, logIn } = await startPair()
  await user('update node-0 -p new')
  await expect.poll(() => JSON.stringify(log)).toContain("does not have this node's password")
  await stopAll()
  // This node logs in with PLAIN, so that its password for SCRAM is not needed for the quorum.
  const plain = {
    'sasl.enabled.mechanisms': 'SCRAM-SHA-512,PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'listener.name.controller.plain.sasl.jaas.config':
      'PlainLoginModule required username="a" password="b" user_a="b";',
  }
  const alone = start(0, plain)
  await expect.poll(() => logIn('node-0', 'secret')).toBeDefined()
  const ask = await logIn('node-0', 'secret')
  await Promise.all([alone, start(1, plain)])
  await expect(ask()).rejects.toThrow('closed')
  await expect(logIn('node-0', 'secret')).rejects.toThrow('invalid credentials')
})

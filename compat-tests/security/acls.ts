import { deepEqual, doesNotMatch, match, rejects } from 'node:assert/strict'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import { kafkaJava } from '../java/kafka-java.ts'
import { check } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { BrokerProcess } from '../servers/broker-process.ts'
import { ottlaMain, startOrCleanUp } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import { testSettings } from '../servers/server.ts'
import { timeoutMs, within } from '../servers/until.ts'

/** Tests Kafka's ACL tool, and kafkajs with the permissions that it grants, over SASL_PLAINTEXT. */
export async function checkAcls(): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-acls-'))
  const at = (name: string) => join(folder, name)
  const [plainPort, port] = [await freePort(), await freePort()]
  const address = `127.0.0.1:${port}`
  const settings = {
    ...testSettings,
    listeners: `PLAINTEXT://127.0.0.1:${plainPort},SASL_PLAINTEXT://127.0.0.1:${port}`,
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.sasl_plaintext.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_root="root-secret" user_ann="ann-secret";',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:root',
    'log.dirs': at('data'),
  }
  const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`)
  writeFileSync(at('server.properties'), lines.join(''))
  writeFileSync(
    at('root.properties'),
    `security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="root" password="root-secret";
`,
  )
  const server = new BrokerProcess({
    kind: 'ottla',
    command: process.execPath,
    arguments: [ottlaMain, 'serve', '-c', at('server.properties')],
    port: plainPort,
    folder,
    dataDirectory: at('data'),
  })
  await startOrCleanUp(server)

  const acls = async (...parameters: string[]) => {
    const connection = ['--bootstrap-server', address]
    const command = ['--command-config', at('root.properties')]
    const { stdout } = await run('java', [
      ...kafkaJava(),
      ...['org.apache.kafka.tools.AclCommand', ...connection, ...command, ...parameters],
    ])
    return stdout.toString()
  }
  const clientOf = (username: string) =>
    new Kafka({
      brokers: [address],
      sasl: { mechanism: 'plain', username, password: `${username}-secret` },
      logLevel: logLevel.NOTHING,
      connectionTimeout: timeoutMs,
      retry: { retries: 2 },
    })
  const send = async (username: string) => {
    const producer = clientOf(username).producer()
    await producer.connect()
    try {
      await producer.send({ topic: 'orders', messages: [{ value: username }] })
    } finally {
      await producer.disconnect()
    }
  }
  const principal = ['--allow-principal', 'User:ann']
  const produce = [...principal, '--producer', '--topic', 'orders']
  const consume = [...principal, '--consumer', '--topic', 'ord', '--group', 'ann-']
  const prefixed = ['--resource-pattern-type', 'prefixed']

  await check('security', 'without ACLs, kafkajs cannot write and sees no topics', async () => {
    const admin = clientOf('root').admin()
    await admin.connect()
    await admin.createTopics({ timeout: timeoutMs, topics: [{ topic: 'orders' }] })
    await admin.disconnect()
    await rejects(send('ann'), /authoriz/i)
    const seeing = clientOf('ann').admin()
    await seeing.connect()
    deepEqual(await seeing.listTopics(), [])
    await seeing.disconnect()
  })

  await check('security', 'kafka-acls --add and --list, literal and prefixed', async () => {
    await acls('--add', ...produce)
    await acls('--add', ...consume, ...prefixed)
    const listed = await acls('--list')
    match(listed, /resourceType=TOPIC, name=orders, patternType=LITERAL/)
    match(listed, /resourceType=GROUP, name=ann-, patternType=PREFIXED/)
    match(listed, /principal=User:ann, host=\*, operation=WRITE, permissionType=ALLOW/)
  })

  await check('security', 'kafkajs can write and read with ACLs', async () => {
    await send('ann')
    const consumer = clientOf('ann').consumer({ groupId: 'ann-group' })
    await consumer.connect()
    await consumer.subscribe({ topic: 'orders', fromBeginning: true })
    const received = new Promise<string>((resolve, reject) => {
      const eachMessage = async ({ message }: { message: { value: Buffer | null } }) =>
        resolve(message.value?.toString() ?? '')
      consumer.run({ eachMessage }).catch(reject)
    })
    deepEqual(await within('the message arrives', received), 'ann')
    await consumer.disconnect()
  })

  await check('security', 'a deny ACL takes precedence over an allow ACL', async () => {
    const denial = ['--deny-principal', 'User:ann', '--operation', 'Write', '--topic', 'orders']
    await acls('--add', ...denial)
    await rejects(send('ann'), /authoriz/i)
    await acls('--remove', '--force', ...denial)
    await send('ann')
  })

  await check('security', 'kafka-acls --remove', async () => {
    await acls('--remove', '--force', ...produce)
    await acls('--remove', '--force', ...consume, ...prefixed)
    doesNotMatch(await acls('--list'), /User:ann/)
    await rejects(send('ann'), /authoriz/i)
  })

  await server.dispose()
}

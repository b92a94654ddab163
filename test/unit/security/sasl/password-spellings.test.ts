// Passwords that NFKC changes. Kafka and its clients hash them as they are, and releases up to 0.8.0
// hashed the changed form.
import { Kafka, logLevel } from 'kafkajs'
import { expect, it, onTestFinished } from 'vitest'
import { startBroker } from '../../../../src/embed/index.ts'
import { tool } from '../../cli/tools/tool-run.ts'

const [PASSWORD, IN_NFKC] = ['80m²', '80m2']

async function startNode() {
  const broker = await startBroker({
    users: [{ username: 'root', password: PASSWORD }],
    http: true,
  })
  onTestFinished(() => broker.close())
  const ottla = (username: string, password: string, line: string) => {
    const login = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=SCRAM-SHA-512']
    const properties = [...login, `sasl.username=${username}`, `sasl.password=${password}`]
    const words = properties.flatMap((each) => ['-X', each])
    return tool([...line.split(' '), '-b', broker.bootstrapServers, ...words])
  }
  const kafkajs = async (username: string, password: string) => {
    const admin = new Kafka({
      brokers: [broker.bootstrapServers],
      sasl: { mechanism: 'scram-sha-512', username, password },
      retry: { retries: 0 },
      logLevel: logLevel.NOTHING,
    }).admin()
    await admin.connect().finally(() => admin.disconnect())
  }
  const http = async (username: string, password: string) => {
    const authorization = `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`
    return (await fetch(`${broker.httpUrl}/v3/clusters`, { headers: { authorization } })).status
  }
  return { ottla, kafkajs, http }
}

it('are hashed as they are', async () => {
  const { ottla, kafkajs, http } = await startNode()
  await kafkajs('root', PASSWORD)
  expect(await ottla('root', PASSWORD, `user create ann -p ${PASSWORD}`)).toMatchObject({ code: 0 })
  await kafkajs('ann', PASSWORD)
  expect(await http('ann', PASSWORD)).toBe(200)
  await expect(kafkajs('ann', IN_NFKC)).rejects.toThrow('invalid credentials')
})

it('log in with the credentials of earlier releases', async () => {
  const { ottla, http } = await startNode()
  await ottla('root', PASSWORD, `user create ann -p ${IN_NFKC}`)
  expect(await ottla('ann', PASSWORD, 'topic list')).toMatchObject({ code: 0 })
  expect(await http('ann', PASSWORD)).toBe(200)
  expect((await ottla('ann', '80m³', 'topic list')).stderr).toContain('invalid credentials')
  expect(await http('ann', '80m³')).toBe(401)
})

it('are accepted from older nodes for a configured user, until a stored password replaces it', async () => {
  const { ottla, kafkajs } = await startNode()
  await kafkajs('root', IN_NFKC)
  expect(await ottla('root', PASSWORD, 'user create root -p new')).toMatchObject({ code: 0 })
  await expect(kafkajs('root', IN_NFKC)).rejects.toThrow('invalid credentials')
})

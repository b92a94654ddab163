// What Ottla starts for a test gets the login with the address.
import { tmpdir } from 'node:os'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished } from 'vitest'
import { connectBroker, startBroker, startCluster } from '../../../src/embed/index.ts'
import { startSharedBroker } from '../../../src/embed/runners/shared-broker.ts'
import { OttlaProcess } from '../cli/process.ts'

const ACLS = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
const users = [
  { username: 'ann', password: 'secret' },
  { username: 'root', password: 'p@ß:/%w' },
]

/** Resolves to the statuses with the login of the URL, and without one. */
async function statusesOf(address: string | undefined, path: string) {
  const { origin, username, password } = new URL(address ?? '')
  const login = Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64')
  const answers = [{ authorization: `Basic ${login}` }, {}].map((headers) =>
    fetch(origin + path, { headers }),
  )
  return (await Promise.all(answers)).map(({ status }) => status)
}

it.each([
  [startBroker, {}],
  [startBroker, { tls: true }],
  [startBroker, { properties: ACLS }],
  [startCluster, {}],
])('the URL of a registry has a login (%#)', async (start, options) => {
  await using kafka = await start({ users, schemaRegistry: true, ...options })
  expect(kafka.env['SCHEMA_REGISTRY_URL']).toBe(kafka.schemaRegistryUrl)
  expect(await statusesOf(kafka.schemaRegistryUrl, '/subjects')).toEqual([200, 401])
})

it('the URL of a registry has no login if the ACLs let everybody in', async () => {
  const properties = { ...ACLS, 'super.users': 'User:ANONYMOUS' }
  await using broker = await startBroker({ schemaRegistry: true, properties })
  expect((await fetch(`${broker.schemaRegistryUrl}/subjects`)).status).toBe(200)
})

it('a test that names the listener of its registry brings its own login', async () => {
  const properties = { 'ottla.schema.registry.listener': 'SASL_PLAINTEXT' }
  await using broker = await startBroker({ users, schemaRegistry: true, properties })
  expect((await fetch(`${broker.schemaRegistryUrl}/subjects`)).status).toBe(401)
})

it('a registry beside TLS without users has plain HTTP and no login', async () => {
  await using broker = await startBroker({ tls: true, schemaRegistry: true })
  expect((await fetch(`${broker.schemaRegistryUrl}/subjects`)).status).toBe(200)
})

it.each([
  [{ users, tls: true }, 401],
  [{ users, properties: ACLS }, 401],
  [{ properties: ACLS }, 403],
])('a global setup with %j gives its tests a login', async (options, refusal) => {
  const shared = await startSharedBroker(options)
  onTestFinished(() => shared.close(true).then(() => {}))
  const adminUrl = shared.variables['OTTLA_ADMIN_URL']!
  expect(await statusesOf(adminUrl, '/v1/test/brokers')).toEqual([200, refusal])
  await using added = await connectBroker({ adminUrl, newBroker: { topics: ['orders'] } })
  expect(await added.records('orders')).toEqual([])
})

it('ottla run gives its program both logins, and logs neither', async () => {
  const library = fileURLToPath(new URL('../../../dist/index.js', import.meta.url))
  const program = `
    const broker = await require(${JSON.stringify(library)}).connectBroker()
    await broker.produce('orders', ['tea'])
    await broker.close()
    console.log(process.env.OTTLA_ADMIN_URL, process.env.SCHEMA_REGISTRY_URL)`
  const options = '--user ann:hush-hush --tls --with registry --admin-port 0 --log-level debug'
  const words = [process.execPath, '-e', `(async () => {${program}})()`]
  const run = new OttlaProcess(['run', ...options.split(' '), '--', ...words], tmpdir())
  const { code, stdout, stderr } = await run.end()
  const [, secret = ''] = /^http:\/\/ottla-run:(.+?)@\S+ http:\/\/ottla-run:\1@/m.exec(stdout) ?? []
  expect([code, secret.length], stderr).toEqual([0, 36])
  expect(stdout.replace(/^http.*/m, '') + stderr).not.toMatch(new RegExp(`${secret}|hush-hush`))
})

it.each([
  ['console', '--write'],
  ['query worker', '--with sql'],
])('ottla %s lends its login to no other machine', async (command, remedy) => {
  await using broker = await startBroker({ users })
  const login = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=PLAIN', 'sasl.username=ann']
  const client = [...login, 'sasl.password=secret'].flatMap((each) => ['-X', each])
  const argv = [
    ...command.split(' '),
    '-b',
    broker.bootstrapServers,
    '--host',
    '0.0.0.0',
    ...client,
  ]
  const { code, stderr } = await new OttlaProcess(argv, tmpdir()).end()
  expect(code).toBe(2)
  for (const way of [remedy, '--no-login']) expect(stderr).toContain(way)
})

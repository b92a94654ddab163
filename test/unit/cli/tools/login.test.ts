import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { startTestBroker } from '../../../start-broker.ts'
import { tool } from './tool-run.ts'

it('the user of a tool may be in the JAAS file that KAFKA_OPTS names, unless the properties have one', async () => {
  const broker = await startTestBroker({
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms': 'PLAIN',
    'ottla.sasl.users': 'ada:secret',
  })
  onTestFinished(() => broker.close())
  const directory = mkdtempSync(join(tmpdir(), 'ottla-login-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const client = join(directory, 'client.properties')
  writeFileSync(client, 'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n')
  const jaas = join(directory, 'jaas.conf')
  const login = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
  writeFileSync(jaas, `KafkaClient { ${login} username="ada" password="secret"; };`)
  const create = (file: string) =>
    tool(
      [
        ...['kafka-topics', '--bootstrap-server', `127.0.0.1:${broker.port}`],
        ...['--command-config', client, '--create', '--topic', 'orders'],
      ],
      { variables: { KAFKA_OPTS: `-Xmx1g -Djava.security.auth.login.config=${file}` } },
    )
  expect((await create(`${jaas}.missing`)).stdout).toContain('jaas.conf.missing cannot be read')
  expect((await create(jaas)).stdout).toBe('Created topic orders.\n')

  writeFileSync(
    client,
    'security.protocol=SASL_PLAINTEXT\nsasl.username=ada\nsasl.password=secret\n',
  )
  expect((await create(`${jaas}.missing`)).stdout).toContain('already exists')
}, 30_000)

it('a delegation token stands for its owner until it is expired', async () => {
  const broker = await startTestBroker({
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
    'ottla.sasl.users': 'ada:secret',
    'delegation.token.secret.key': 'key',
  })
  onTestFinished(() => broker.close())
  const directory = mkdtempSync(join(tmpdir(), 'ottla-token-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const run = async (line: string, mechanism: string, login: string) => {
    const client = join(directory, 'client.properties')
    const jaas = `sasl.jaas.config=org.apache.kafka.Module required ${login};`
    writeFileSync(
      client,
      `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=${mechanism}\n${jaas}\n`,
    )
    const servers = ['--bootstrap-server', `127.0.0.1:${broker.port}`, '--command-config', client]
    return tool([...line.split(' '), ...servers])
  }
  const asAda = (options: string) =>
    run(`kafka-delegation-tokens ${options}`, 'PLAIN', 'username="ada" password="secret"')
  const owners = '--owner-principal User:ada --owner-principal User:bob'
  expect(await asAda(`--create --max-life-time-period -1 ${owners}`)).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(/^--create takes only one --owner-principal\n/),
  })
  const created = await asAda('--create --max-life-time-period -1 --renewer-principal User:bob')
  const [, id = '', hmac = ''] =
    /^(\S{22}) (\S+) User:ada +User:ada +\[User:bob\] /m.exec(created.stdout) ?? []
  expect((await asAda('--describe --owner-principal User:ada')).stdout).toContain(
    `\n${id} ${hmac} `,
  )
  const list = (tokenauth = 'true') =>
    run(
      'kafka-topics --list',
      'SCRAM-SHA-256',
      `username="${id}" password="${hmac}" tokenauth="${tokenauth}"`,
    )
  expect(await list()).toMatchObject({ code: 0, stderr: '' })
  expect(await list('TRUE')).toMatchObject({ code: 0, stderr: '' })
  const renewed = await asAda(`--renew --renew-time-period -1 --hmac ${hmac}`)
  expect(renewed.stdout).toMatch(
    /\nCompleted renew operation\. New expiry date : [\d-]+T\d\d:\d\d\n$/m,
  )
  expect((await asAda(`--expire --expiry-time-period -1 --hmac ${hmac}`)).code).toBe(0)
  expect((await list()).code).toBe(1)
}, 30_000)

import { doesNotMatch, match, rejects } from 'node:assert/strict'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { kafkaJava } from '../java/kafka-java.ts'
import { check } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { BrokerProcess } from '../servers/broker-process.ts'
import { ottlaMain, startOrCleanUp } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import { testSettings } from '../servers/server.ts'

/** Tests kafka-delegation-tokens, and Java clients that authenticate with its tokens. */
export async function checkTokens(): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-tokens-'))
  const at = (name: string) => join(folder, name)
  const [plainPort, port] = [await freePort(), await freePort()]
  const settings = {
    ...testSettings,
    listeners: `PLAINTEXT://127.0.0.1:${plainPort},SASL_PLAINTEXT://127.0.0.1:${port}`,
    'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
    'ottla.sasl.users': 'ann:ann-secret',
    'delegation.token.secret.key': 'token-secret',
    'log.dirs': at('data'),
  }
  const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`)
  writeFileSync(at('server.properties'), lines.join(''))
  /** Writes the properties of a client. A token is a user name whose password is the HMAC. */
  const properties = (name: string, username: string, password: string, more = '') => {
    const login = `org.apache.kafka.common.security.scram.ScramLoginModule required username="${username}" password="${password}"${more};`
    const text = `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=${login}\n`
    writeFileSync(at(name), text)
    return at(name)
  }
  const server = new BrokerProcess({
    kind: 'ottla',
    command: process.execPath,
    arguments: [ottlaMain, ...['serve', '-c', at('server.properties')]],
    port: plainPort,
    folder,
    dataDirectory: at('data'),
  })
  await startOrCleanUp(server)
  const tool = async (mainClass: string, config: string, ...parameters: string[]) => {
    const address = ['--bootstrap-server', `127.0.0.1:${port}`, '--command-config', config]
    const { stdout } = await run('java', [
      ...kafkaJava(),
      ...[`org.apache.kafka.tools.${mainClass}`, ...address, ...parameters],
    ])
    return stdout.toString()
  }
  const ann = properties('ann.properties', 'ann', 'ann-secret')
  const tokens = (...parameters: string[]) => tool('DelegationTokenCommand', ann, ...parameters)
  let hmac = ''

  await check('security', 'a Java client authenticates with a delegation token', async () => {
    const lifetime = ['--max-life-time-period', '-1']
    const made = await tokens('--create', ...lifetime, '--renewer-principal', 'User:bob')
    const found = /^(\S{20,})\s+(\S{80,})\s+User:ann\s+User:ann\s+.*User:bob/m.exec(made)
    hmac = found?.[2] ?? ''
    match(hmac, /=$/, made)
    const byToken = properties('token.properties', found?.[1] ?? '', hmac, ' tokenauth="true"')
    await tool('TopicCommand', byToken, '--create', '--topic', 'by-token')
    match(await tool('TopicCommand', byToken, '--list'), /by-token/)
    await rejects(tool('DelegationTokenCommand', byToken, '--create', ...lifetime))
    const wrong = properties('wrong.properties', found?.[1] ?? '', 'wrong', ' tokenauth="true"')
    await rejects(tool('TopicCommand', wrong, '--list'))
  })

  await check('security', 'kafka-delegation-tokens renews, describes and expires', async () => {
    match(
      await tokens('--renew', '--renew-time-period', '3600000', '--hmac', hmac),
      /Completed renew operation/,
    )
    match(await tokens('--describe', '--owner-principal', 'User:ann'), /User:ann/)
    await tokens('--expire', '--expiry-time-period', '-1', '--hmac', hmac)
    doesNotMatch(await tokens('--describe'), /User:ann/)
  })

  await server.dispose()
}

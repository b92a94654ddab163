// Follows docs/operating/oauth.md with that page's own files and commands.
import { doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { codeBlocks, readPage, section } from '../../test/docs/markdown.ts'
import { kafkaJava } from '../java/kafka-java.ts'
import { check, print } from '../runner/check.ts'
import { Command, run } from '../runner/command.ts'
import { oidcProviderVersion, python } from '../runner/toolchains.ts'
import { BrokerProcess } from '../servers/broker-process.ts'
import { ottlaMain, startOrCleanUp } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'
import { startProvider, TOKEN_SECONDS } from './provider.ts'

const folder = mkdtempSync(join(tmpdir(), 'ottla-oauth-'))
const read = (name: string) => readFileSync(join(folder, name), 'utf8')
const save = (name: string, text: string) => writeFileSync(join(folder, name), text)
const shell = (lines: string) => {
  const script = `ottla() { "${process.execPath}" "${ottlaMain}" "$@"; }\n${lines}`
  return ['-ec', script]
}
const type = async (lines: string) => (await run('sh', shell(lines), { folder })).stdout.toString()

await type('for key in signing robot; do openssl genrsa -out $key.pem 2048; done')
const provider = await startProvider(read('signing.pem'), read('robot.pem'))
save('provider.pem', provider.certificate)
const [port, portOfCopy] = [await freePort(), await freePort()]

/** Returns the code blocks below a heading, with our addresses and folders. */
function blocksOf(guide: string, heading: string): string[] {
  return codeBlocks(section(readPage(`docs/operating/${guide}.md`), heading)).map(({ lines }) =>
    `${lines.join('\n')}\n`
      .replaceAll('kafka-1:9093', `127.0.0.1:${port}`)
      .replace('DNS:kafka-1', 'IP:127.0.0.1')
      .replaceAll('https://login.example.com', provider.url)
      .replaceAll('/etc/ottla', folder)
      .replaceAll('/var/lib/ottla', join(folder, 'data')),
  )
}

async function serve(port: number, folder: string, words: string[], variables: string[] = []) {
  const serving = [...variables, process.execPath, ottlaMain, 'serve', ...words]
  const log = () => readFileSync(server.logFile, 'utf8')
  const server: BrokerProcess = new BrokerProcess({
    ...{ kind: 'ottla', command: 'env', arguments: serving, port, folder },
    dataDirectory: join(folder, 'data'),
    isReady: () => log().includes('"msg":"ready"'),
  })
  await startOrCleanUp(server)
  return { server, log }
}

await type(blocksOf('security', 'A secured broker')[0]!)
save('server.properties', blocksOf('oauth', 'The broker')[0]!)
const [ofJava = '', ofLibrdkafka = '', commands = ''] = blocksOf('oauth', 'Clients')
// The provider has a private CA, which each file names as the page's table says.
const ca = join(folder, 'provider.pem')
save(
  'admin.properties',
  ofJava.replace(';', ` ssl.truststore.location="${ca}" ssl.truststore.type="PEM";`),
)
save('shop.properties', `${ofLibrdkafka}https.ca.location=${ca}\n`)
const withGateway = ['-c', 'server.properties', '--set', `ottla.http.port=${await freePort()}`]
const broker = await serve(port, folder, withGateway, [`NODE_EXTRA_CA_CERTS=${ca}`])
const ADMIN = '--command-config admin.properties'

print({ client: 'OAuth with oidc-provider', version: oidcProviderVersion })

await check('security', "the page's commands work, and nothing warns", async () => {
  await type(commands)
  doesNotMatch(await type(`ottla cluster info ${ADMIN}`), /token/)
  doesNotMatch(broker.log(), /"level":"(warn|error)"/)
  const tool = `ottla kafka-topics --list --bootstrap-server 127.0.0.1:${port}`
  equal(await type(`${tool} --command-config shop.properties`), 'orders\n')
})

await check('security', 'a command for a service sends a token too', async () => {
  equal((await type(`ottla subscription list -o json ${ADMIN}`)).trim(), '[]')
})

await check('security', "Java's producer takes the same file", async () => {
  const allowed = `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${provider.url}/token`
  const words = `--bootstrap-server 127.0.0.1:${port} --topic orders ${ADMIN}`.split(' ')
  const producer = [...kafkaJava(), allowed, 'org.apache.kafka.tools.ConsoleProducer', ...words]
  await run('java', producer, { folder, input: 'of Java\n' })
  match(await type(`ottla consume orders --from-beginning --exit ${ADMIN}`), /of Java/)
})

const CONFLUENT = `
from confluent_kafka import Producer
lines = [line for line in open('shop.properties').read().splitlines() if '=' in line]
producer = Producer(dict(line.split('=', 1) for line in lines))
producer.produce('orders', b'of librdkafka')
assert producer.flush(60) == 0
`
await check('security', 'librdkafka takes the same file', async () => {
  await run(python(), ['-c', CONFLUENT], { folder })
  match(await type(`ottla consume orders --from-beginning --exit ${ADMIN}`), /of librdkafka/)
})

await check('security', 'a private key stands in for a secret', async () => {
  const assertion = Object.entries({
    'private.key.file': 'robot.pem',
    ...{ 'claim.iss': 'robot', 'claim.sub': 'robot', 'claim.aud': provider.url },
    'claim.jti.include': 'true',
  }).map(([key, value]) => `sasl.oauthbearer.assertion.${key}=${value}\n`)
  save(
    'robot.properties',
    read('shop.properties').replace(/.*\.client\..*\n/g, '') + assertion.join(''),
  )
  await type(`ottla acl create --allow robot -t orders ${ADMIN}`)
  match(await type('ottla topic list --command-config robot.properties'), /orders/)
})

await check(
  'security',
  "a wrong secret and another application's token are explained",
  async () => {
    const list =
      'ottla topic list --command-config shop.properties -X sasl.oauthbearer.client.id=wiki'
    await rejects(type(list), /gives no token: status 401, invalid_client/)
    await rejects(type(`${list} -X sasl.oauthbearer.client.secret=WIKI_SECRET`), /its log says why/)
    match(broker.log(), /"level":"warn".*aud.*wiki.*expected\.audience.*a token was rejected/)
    doesNotMatch(broker.log(), /eyJ/)
  },
)

await check('security', 'a consumer and a mirror outlive their tokens, and an outage', async () => {
  const own = mkdtempSync(join(tmpdir(), 'ottla-oauth-copy-'))
  const copy = await serve(portOfCopy, own, ['--memory', '--port', `${portOfCopy}`])
  const there = `-b ${copy.server.address}`
  await type(`ottla mirror create old orders --no-acls --source-config admin.properties ${there}`)
  const line = 'ottla consume orders -g shop --from-beginning --command-config shop.properties'
  const consumer = new Command('sh', shell(line), { folder, isGroup: true })
  let count = 0
  const isPassedOn = async () => {
    const value = `record-${++count}.`
    await type(`echo ${value} | ottla produce orders ${ADMIN}`)
    await until('the consumer has it', () => consumer.printed.includes(value))
    const copied = () => type(`ottla consume orders --from-beginning --exit ${there}`)
    await until('the copy has it', async () => (await copied()).includes(value))
  }
  const from = broker.log().length
  const endMs = Date.now() + 3 * TOKEN_SECONDS * 1000
  while (Date.now() < endMs) await isPassedOn()
  ok(count > 1)
  doesNotMatch(broker.log().slice(from), /a token was rejected/)

  provider.stop()
  const describe = () => type(`ottla mirror describe old ${there} || true`)
  await until('the mirror names the provider', async () => /gives no token/.test(await describe()))
  await provider.start()
  await isPassedOn()
  await consumer.end()
  await copy.server.dispose()
})

await check(
  'security',
  'a node that starts in an outage gets ready with the provider',
  async () => {
    const metricsPort = await freePort()
    const probe = async () =>
      (await fetch(`http://127.0.0.1:${metricsPort}/readyz/caught-up`)).text()
    save('server.properties', `${read('server.properties')}ottla.metrics.port=${metricsPort}\n`)
    await broker.server.stop()
    provider.stop()
    save('broker.log', '')
    await broker.server.start()
    match(await probe(), /listener SASL_SSL has no keys to verify tokens: .*ECONNREFUSED/)
    await provider.start()
    await until('it is ready', async () => (await probe()) === 'ok\n')
    match(await type(`ottla topic list ${ADMIN}`), /orders/)
  },
)

provider.stop()
await broker.server.dispose()

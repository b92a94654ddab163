import { deepEqual } from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { clientJars, kafkaVersion, python } from '../runner/toolchains.ts'
import { type Endpoint, serve, serveSecured, start } from './endpoints.ts'

/** Follows docs/guides/event-hubs.md: without security, with TLS and a user, and on a cluster. */
const guide = readFileSync(join(import.meta.dirname, '../../docs/guides/event-hubs.md'), 'utf8')
const folder = mkdtempSync(join(tmpdir(), 'ottla-compat-'))

function javaSettings({ servers, connectionString, certificate }: Endpoint, index: number): string {
  const [, example = ''] = /```properties\n(.*?)```/s.exec(guide) ?? []
  const own = [`bootstrap.servers=${servers}`]
  if (certificate !== undefined) {
    own.push('security.protocol=SASL_SSL', 'ssl.truststore.type=PEM')
    own.push(`ssl.truststore.location=${certificate}`)
  }
  const file = join(folder, `${index}.properties`)
  writeFileSync(file, example.replace(/Endpoint=[^"]+/, connectionString) + own.join('\n'))
  return file
}

function pythonSettings({ servers, connectionString, certificate }: Endpoint): string {
  return JSON.stringify({
    'bootstrap.servers': servers,
    'security.protocol': certificate === undefined ? 'SASL_PLAINTEXT' : 'SASL_SSL',
    'ssl.ca.location': certificate,
    'sasl.mechanism': 'PLAIN',
    'sasl.username': '$ConnectionString',
    'sasl.password': connectionString,
  })
}

print({ client: 'Kafka clients for Event Hubs', version: kafkaVersion })
const cluster = ['--in-process', '--base-port=0', `--data-dir=${folder}`, '--set=num.partitions=4']
const endpoints = await Promise.all([
  serve('--topic=orders:4'),
  serveSecured(join(folder, 'certificate.pem'), '--topic=orders:4'),
  start('cluster', ...cluster),
])

async function expectRoundTrips(name: string, program: string, words: string[]): Promise<void> {
  const { stdout } = await run(program, words)
  const values = [0, 1, 2, 3].map((partition) => `${name}-${partition}`).join(' ')
  deepEqual(String(stdout).trim().split('\n'), Array(endpoints.length).fill(values))
}

await Promise.all([
  check('security', 'the Java client writes and reads with a connection string', () =>
    expectRoundTrips('java', 'java', [
      ...['-XX:TieredStopAtLevel=1', '-cp', join(clientJars(kafkaVersion), '*')],
      ...[join(import.meta.dirname, 'Clients.java'), ...endpoints.map(javaSettings)],
    ]),
  ),
  check('security', 'confluent-kafka writes and reads with a connection string', () =>
    expectRoundTrips('python', python(), [
      join(import.meta.dirname, 'clients.py'),
      ...endpoints.map(pythonSettings),
    ]),
  ),
])
await Promise.all(endpoints.map(({ program }) => program.end()))
rmSync(folder, { recursive: true })

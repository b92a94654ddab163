import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { copyJars, installOnce } from '../runner/toolchains.ts'
import { kafkaClasspath, propertiesText } from './kafka-process.ts'
import { freePort } from './readiness.ts'

/** Ottla's events are those of 3.7. In 3.8, EventRouter gives the items of a list another schema. */
export const debeziumVersion = '3.7.1.Final'

type Config = Readonly<Record<string, string>>

export function debeziumJars(): string {
  return installOnce(`debezium-${debeziumVersion}`, (folder) =>
    copyJars('debezium-pom.xml', folder, [`-Ddebezium.version=${debeziumVersion}`]),
  )
}

/** Kafka Connect in standalone mode, with Debezium's connector for PostgreSQL. */
export class Debezium {
  readonly #folder: string
  readonly #child: ChildProcess

  constructor(folder: string, parameters: readonly string[]) {
    this.#folder = folder
    const output = openSync(join(folder, 'connect.log'), 'a')
    this.#child = spawn('java', parameters, { cwd: folder, stdio: ['ignore', output, output] })
    closeSync(output)
    process.once('exit', () => this.#remove())
  }

  get pid(): number {
    const { pid } = this.#child
    if (pid === undefined) throw new Error('java has not started')
    return pid
  }

  /** Throws if it has ended, or if a task has failed. */
  assertRunning(): void {
    const log = readFileSync(join(this.#folder, 'connect.log'), 'utf8')
    const failure = log.indexOf('Task threw an uncaught and unrecoverable exception')
    if (failure !== -1) throw new Error(`Debezium: ${log.slice(failure, failure + 6000)}`)
    if (this.#child.exitCode !== null) throw new Error(`Debezium has ended: ${log.slice(-6000)}`)
  }

  async dispose(): Promise<void> {
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'exit')
    this.#remove()
  }

  #remove(): void {
    this.#child.kill('SIGKILL')
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 })
  }
}

/** Does not wait for it. The default options are those of Kafka's `connect-standalone.sh`. */
export async function startDebezium(
  bootstrapServers: string,
  connectors: readonly Config[],
  jvmOptions: readonly string[] = ['-Xms256M', '-Xmx2G', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20'],
): Promise<Debezium> {
  const folder = mkdtempSync(join(tmpdir(), 'debezium-'))
  const write = (name: string, text: string) => {
    writeFileSync(join(folder, name), text)
    return name
  }
  const worker = {
    'bootstrap.servers': bootstrapServers,
    listeners: `http://127.0.0.1:${await freePort()}`,
    'key.converter': 'org.apache.kafka.connect.json.JsonConverter',
    'value.converter': 'org.apache.kafka.connect.json.JsonConverter',
    'offset.storage.file.filename': 'offsets',
    // Its fastest way to start: no class is scanned.
    'plugin.discovery': 'service_load',
  }
  const logging = {
    'rootLogger.level': 'WARN',
    'rootLogger.appenderRef.console.ref': 'console',
    'appender.console.type': 'Console',
    'appender.console.name': 'console',
  }
  return new Debezium(folder, [
    ...jvmOptions,
    ...['-cp', `${kafkaClasspath()}:${join(debeziumJars(), '*')}`],
    `-Dlog4j2.configurationFile=${write('log4j2.properties', propertiesText(logging))}`,
    'org.apache.kafka.connect.cli.ConnectStandalone',
    write('worker.properties', propertiesText(worker)),
    ...connectors.map(({ name, ...config }, index) =>
      write(`${index}.json`, JSON.stringify({ name, config: { name, ...config } })),
    ),
  ])
}

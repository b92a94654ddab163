import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import { expect, onTestFinished } from 'vitest'
import { DAY_MS, HOUR_MS } from '../../../src/config/keys/row.ts'
import { readPage } from '../../docs/markdown.ts'
import { ShellCommand } from '../../docs/shell.ts'
import { stepsOf } from '../../docs/steps.ts'
import { filesBelow } from '../../live-folder.ts'
import { advanceClock } from '../../operator/clock.ts'
import { built, OttlaProcess } from '../../unit/cli/process.ts'
import { tool } from '../../unit/cli/tools/tool-run.ts'

export const BUCKET = '--set ottla.remote.storage.url=file:bucket'
export const TIERED = ' -c remote.storage.enable=true -c local.retention.ms=1d'
/** The settings of every start. All intervals keep their defaults. */
const SETTINGS = [
  'offsets.topic.num.partitions=1',
  'transaction.state.log.num.partitions=1',
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS',
].map((setting) => `--set=${setting}`)

/** Returns the addresses that each of these brokers lists. One that does not answer lists none. */
async function inService(addresses: string[]): Promise<string[]> {
  const listOf = async (address: string) => {
    const options = { brokers: [address], logLevel: logLevel.NOTHING, retry: { retries: 0 } }
    const admin = new Kafka(options).admin()
    const cluster = await admin
      .connect()
      .then(() => admin.describeCluster())
      .catch(() => ({ brokers: [] }))
    await admin.disconnect()
    return cluster.brokers.map(({ host, port }) => `${host}:${port}`)
  }
  const lists = await Promise.all(addresses.map(listOf))
  return addresses.filter((address) => lists.every((list) => list.includes(address)))
}

/** Returns the commands of a page of docs/operating, by their headings. */
export function sectionsOf(guide: string): Map<string, string[]> {
  const sections = readPage(`docs/operating/${guide}.md`).split(/^#{2,3} /m)
  return new Map(
    sections.flatMap((text) => {
      const commands = stepsOf(text, () => []).flatMap((it) => ('command' in it ? it.command : []))
      return commands.length === 0 ? [] : [[text.split('\n')[0]!, commands] as const]
    }),
  )
}

/** A reader of a page, in an empty directory, who takes an hour after each command. */
export class Reader {
  readonly directory = mkdtempSync(join(tmpdir(), 'ottla-reader-'))
  readonly #guide: string
  readonly #servers: { server: OttlaProcess; line: string; brokers?: string }[] = []
  /** The time that has passed on the brokers' clocks alone. */
  #leadMs = 0
  #isSuspended = false

  constructor(guide: string) {
    this.#guide = guide
    onTestFinished(async () => {
      while (this.#servers.length > 0) await this.stop('SIGKILL')
      rmSync(this.directory, { recursive: true, force: true })
    })
  }

  /** The addresses of the latest node or cluster that runs. Nothing listens on port 0. */
  get brokers(): string {
    return this.#servers.at(-1)?.brokers ?? '127.0.0.1:0'
  }

  get log(): string {
    return this.#servers.at(-1)?.server.stdout ?? ''
  }

  /** Starts a node or a cluster on free ports, with a clock that goes on from the last one. */
  async start(line: string): Promise<void> {
    const isCluster = line.startsWith('cluster')
    const ports = /listeners=|-port/.test(line) ? [] : [isCluster ? '--base-port=0' : '--port=0']
    const later = `Date.now=(now=>()=>now()+${this.#leadMs})(Date.now)`
    const server = new OttlaProcess(
      [...line.split(' '), ...ports, '--admin-port=0', ...SETTINGS],
      this.directory,
      { NODE_OPTIONS: `--import=data:text/javascript,${later}` },
    )
    const entry = { server, line }
    this.#servers.push(entry)
    const brokers = isCluster
      ? (await server.prints(/127\.0\.0\.1:\d+(,127\.0\.0\.1:\d+){2}/))[0]
      : (await server.ready()).addresses.join()
    Object.assign(entry, { brokers })
    await server.prints(/admin"?: ?"?http/)
  }

  /** Stops the latest that runs with `word` in its command, and resolves to its log. */
  async stop(signal: NodeJS.Signals = 'SIGTERM', word = ''): Promise<string> {
    const at = this.#servers.findLastIndex(({ line }) => line.includes(word))
    const server = this.#servers.splice(at, 1)[0]?.server
    server?.process.kill(signal)
    return (await server?.end())?.stdout ?? ''
  }

  async restart(options: string): Promise<void> {
    const { line } = this.#servers.at(-1)!
    await this.stop()
    await this.type(`ottla ${line} ${options}`)
  }

  /** Each process runs through this time by itself, so nodes may be fenced until a moment later. */
  async wait(durationMs = HOUR_MS): Promise<void> {
    // Other processes are clusters of their own.
    const voters = this.#servers.filter(({ line }) => line.includes('controller.quorum.voters'))
    const running = voters.flatMap(({ brokers }) => brokers || [])
    const each = running.length > 1 ? running.map((address) => inService([address])) : []
    const before = (await Promise.all(each)).flat()
    this.#leadMs += durationMs
    await Promise.all(this.#servers.map(({ server }) => advanceClock(server.stdout, durationMs)))
    if (before.length === 0) return
    await expect.poll(() => inService(before), { timeout: 90_000 }).toEqual(before)
  }

  /** The names of the objects in the bucket, but for those that a running node rewrites. */
  objects(): string[] {
    const names = filesBelow(join(this.directory, 'bucket')).flatMap((name) => [
      name,
      dirname(name),
    ])
    return [...new Set(names)]
      .filter((name) => /\.(log|index)$|stray|backup.\d+$|lease-\d+$/.test(name))
      .sort()
  }

  /** Runs the commands of a section, or some of them. Rejects if one fails. */
  async follow(heading: string, from = 0, to = Infinity): Promise<void> {
    for (const line of sectionsOf(this.#guide).get(heading)!.slice(from, to)) {
      await this.type(line.replace(/ (--port |-b localhost:)9192/, ''))
    }
  }

  /** Types a line into a shell, and lets an hour pass. Resolves to its output. */
  async type(line: string): Promise<string> {
    let output = ''
    if (/^ottla (serve|cluster)( -|$)/.test(line)) await this.start(line.slice('ottla '.length))
    else {
      const variables = {
        KAFKA_BROKERS: this.brokers,
        PID: `${this.#servers.at(-1)?.server.process.pid}`,
      }
      const ottla = `ottla() { "${process.execPath}" "${built}" "$@"; }`
      output = await new ShellCommand(`${ottla}; ${line}`, this.directory, variables).output()
    }
    if (line.startsWith('kill ')) this.#isSuspended = line.includes('-STOP')
    if (!this.#isSuspended) await this.wait()
    return output
  }

  async ask(line: string, input = '', brokers = this.brokers): Promise<string> {
    const args = [...line.split(' '), '-b', brokers, '-X', 'default.api.timeout.ms=30000']
    const { code, stdout, stderr } = await tool(args, { input })
    expect(code, `${line}: ${stderr}`).toBe(0)
    return stdout
  }

  /** Lets time pass until the bucket has partition 0 up to this offset. */
  async tiered(topic: string, endOffset: number): Promise<void> {
    const words = ['--bootstrap-server', this.brokers, '--topic', topic, '--time', 'latest-tiered']
    const printed = async () => {
      await this.wait(HOUR_MS / 6)
      return (await tool(['kafka-get-offsets', ...words])).stdout
    }
    // The lease of a node that was killed lasts for 30 seconds of real time.
    await expect
      .poll(printed, { timeout: 90_000, interval: 250 })
      .toContain(`${topic}:0:${endOffset - 1}\n`)
  }

  /** Stores records that the default retention would delete, a schema, offsets and ACLs. */
  async fill(topicOptions = ''): Promise<void> {
    await this.ask(`topic create orders -p 3 -c retention.ms=30d${topicOptions}`)
    await this.ask('schema register orders-value - --type avro', '"string"')
    await this.ask('schema compatibility orders-value --set FULL')
    await this.ask('acl create --allow * --operation read -t orders')
    await this.ask('acl create --deny guest --operation read -t orders')
    const records = Array.from({ length: 300 }, (_, at) =>
      JSON.stringify({
        ...{ key: `${at}`, partition: at % 3, headers: { source: 'shop' } },
        ...(at % 7 === 0
          ? { value: null }
          : { valueBase64: Buffer.of(255, at % 256).toString('base64') }),
        timestamp: Date.now() - 20 * DAY_MS,
      }),
    )
    await this.ask('produce orders --json', records.join('\n'))
    await this.ask('group seek billing -t orders --to 80')
  }

  async content(brokers = this.brokers) {
    const ask = (line: string) => this.ask(line, '', brokers)
    const records = await ask('consume orders --from start --exit -o json')
    const acls: object[] = JSON.parse(await ask('acl list -o json'))
    return {
      records: records.trimEnd().split('\n').sort(),
      configs: await ask('config get -t orders'),
      offsets: JSON.parse(await ask('group describe billing -o json'))[0].partitions,
      schema: JSON.parse(await ask('schema show orders-value -o json')),
      level: await ask('schema compatibility orders-value'),
      acls: acls.map((acl) => JSON.stringify(acl)).sort(),
    }
  }
}

export type Content = Awaited<ReturnType<Reader['content']>>

/** Matches the content after a procedure that changes the configs of the topic. */
export const withAnyConfigs = (content: Content) => ({ ...content, configs: expect.any(String) })

export async function filled(guide: string, line: string, topicOptions = '') {
  const reader = new Reader(guide)
  await reader.start(line)
  await reader.fill(topicOptions)
  await reader.wait()
  const before = await reader.content()
  expect(before.records).toHaveLength(300)
  expect(before.offsets).toMatchObject(Array(3).fill({ offset: 80, lag: 20 }))
  expect(before.acls).toHaveLength(2)
  return { reader, before }
}

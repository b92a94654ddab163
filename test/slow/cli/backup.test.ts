import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { readPage } from '../../docs/markdown.ts'
import { ShellCommand } from '../../docs/shell.ts'
import { stepsOf } from '../../docs/steps.ts'
import { filesBelow } from '../../live-folder.ts'
import { built, OttlaProcess } from '../../unit/cli/process.ts'
import { tool } from '../../unit/cli/tools/tool-run.ts'

const sections = new Map(
  readPage('docs/operating/backup.md')
    .split(/^## /m)
    .map(
      (text) =>
        [
          text.split('\n')[0],
          stepsOf(text).flatMap((it) => ('command' in it ? it.command : [])),
        ] as const,
    )
    .filter(([, commands]) => commands.length > 0),
)

const HOUR_MS = 3_600_000
const FEW_PARTITIONS = ['offsets.topic', 'transaction.state.log'].map(
  (name) => `--set=${name}.num.partitions=1`,
)

const QUICK_UPLOADS = '--set=remote.log.manager.task.interval.ms=100'

/** A reader of the page, in an empty directory, with the node or cluster that was started last. */
class Reader {
  readonly #directory = mkdtempSync(join(tmpdir(), 'ottla-backup-'))
  readonly #servers: OttlaProcess[] = []
  #server: OttlaProcess | undefined
  #brokers = ''

  constructor() {
    onTestFinished(async () => {
      while (this.#servers.length > 0) await this.stop('SIGKILL')
      rmSync(this.#directory, { recursive: true, force: true })
    })
  }

  /** Adds nothing that matters to the command but free ports and shorter waits. */
  async start(line: string): Promise<void> {
    const isCluster = line.startsWith('cluster')
    const ports = isCluster ? ['--base-port=0', '--in-process'] : ['--port=0']
    const server = new OttlaProcess(
      [...line.split(' '), ...ports, ...FEW_PARTITIONS, QUICK_UPLOADS],
      this.#directory,
    )
    this.#servers.push(server)
    this.#server = server
    this.#brokers = isCluster
      ? (await server.prints(/127\.0\.0\.1:\d+(,127\.0\.0\.1:\d+){2}/))[0]
      : (await server.ready()).addresses.join()
  }

  /** Stops the latest that runs, and resolves to its log. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<string> {
    const server = this.#servers.pop()
    server?.process.kill(signal)
    return (await server?.end())?.stdout ?? ''
  }

  /** The names of the objects in the bucket, but for those that a running node rewrites. */
  objects(): string[] {
    const names = filesBelow(join(this.#directory, 'bucket')).flatMap((name) => [
      name,
      dirname(name),
    ])
    return [...new Set(names)]
      .filter((name) => /\.(log|index)$|stray|backup.\d+$|lease-\d+$/.test(name))
      .sort()
  }

  /** Runs the commands of a section, or some of them. Rejects if one fails. */
  async follow(heading: string, from = 0, to = Infinity): Promise<void> {
    for (const written of sections.get(heading)!.slice(from, to)) {
      const line = written.replace(/ (--port |-b localhost:)9192/, '')
      if (/^ottla (serve|cluster) /.test(line)) {
        await this.start(line.slice('ottla '.length))
        continue
      }
      const variables = { KAFKA_BROKERS: this.#brokers, PID: `${this.#server?.process.pid}` }
      const ottla = `ottla() { "${process.execPath}" "${built}" "$@"; }`
      await new ShellCommand(`${ottla}; ${line}`, this.#directory, variables).output()
    }
  }

  async ask(line: string, input = ''): Promise<string> {
    const args = [...line.split(' '), '-b', this.#brokers, '-X', 'default.api.timeout.ms=30000']
    const { code, stdout, stderr } = await tool(args, { input })
    expect(code, `${line}: ${stderr}`).toBe(0)
    return stdout
  }

  /** Waits until the bucket has partition 0 up to this offset. */
  async tiered(topic: string, endOffset: number): Promise<void> {
    const words = ['--bootstrap-server', this.#brokers, '--topic', topic, '--time', 'latest-tiered']
    const printed = async () => (await tool(['kafka-get-offsets', ...words])).stdout
    await expect.poll(printed).toContain(`${topic}:0:${endOffset - 1}\n`)
  }

  async fill(): Promise<void> {
    await this.ask('topic create orders -p 3 -c retention.ms=30d')
    await this.ask('schema register orders-value - --type avro', '"string"')
    await this.ask('schema compatibility orders-value --set FULL')
    const records = Array.from({ length: 300 }, (_, at) =>
      JSON.stringify({
        ...{ key: `${at}`, partition: at % 3, headers: { source: 'shop' } },
        ...(at % 7 === 0
          ? { value: null }
          : { valueBase64: Buffer.of(255, at % 256).toString('base64') }),
        timestamp: Date.now() - (at < 240 ? 2 * HOUR_MS : 0),
      }),
    )
    await this.ask('produce orders --json', records.join('\n'))
    await this.ask('group seek billing -t orders --to 80')
  }

  async content() {
    const records = await this.ask('consume orders --from start --exit -o json')
    return {
      records: records.trimEnd().split('\n').sort(),
      configs: await this.ask('config get -t orders'),
      offsets: JSON.parse(await this.ask('group describe billing -o json'))[0].partitions,
      schema: JSON.parse(await this.ask('schema show orders-value -o json')),
      level: await this.ask('schema compatibility orders-value'),
    }
  }
}

async function filled(line: string) {
  const reader = new Reader()
  await reader.start(line)
  await reader.fill()
  const before = await reader.content()
  expect(before.records).toHaveLength(300)
  expect(before.offsets).toMatchObject(Array(3).fill({ offset: 80, lag: 20 }))
  return { reader, before }
}

describe('docs/operating/backup.md', () => {
  it('has no commands but those that are run here', () => {
    expect([...sections.keys()]).toEqual([
      ...['In a bucket', 'Restoring from the bucket', 'Restoring several nodes'],
      ...['A stopped node', 'A running node', 'Restoring a node', 'A cluster'],
      ...['Rehearsing', 'Single topics'],
    ])
  })

  it('syncs each copy before it starts a node', () => {
    const scripts = [...sections.values()].map((commands) => commands.join('\n'))
    const copies = scripts.flatMap((script) => script.split(/\btar /).slice(1))
    expect(copies).toHaveLength(6)
    for (const copy of copies) expect(copy.split('ottla ')[0]).toMatch(/\bsync$/m)
  })

  it('restores a node from its bucket, and three nodes from that of the restored one', async () => {
    const reader = new Reader()
    await reader.follow('In a bucket')
    await reader.ask('config set -t events segment.ms=1')
    const produce = (value: string) => reader.ask(`produce events --partition 0 -v ${value}`)
    const read = () => reader.ask('consume events --from start --exit')
    for (const value of ['a', 'b', 'c']) await produce(value)
    await reader.tiered('events', 2)
    await reader.stop('SIGKILL')
    await reader.follow('Restoring from the bucket')
    expect(await read()).toBe('a\nb\n')

    for (const value of ['d', 'e']) await produce(value)
    await reader.stop()
    await reader.follow('Restoring several nodes')
    await produce('f')
    expect(await read()).toBe('a\nb\nd\ne\nf\n')
  })

  it('rehearses from a disk and from the bucket, beside a node that was killed before', async () => {
    const reader = new Reader()
    const read = () => reader.ask('consume orders --from start --exit')
    await reader.follow('In a bucket', 0, 1)
    await reader.ask('topic create orders -c remote.storage.enable=true -c local.retention.ms=1')
    await reader.ask('produce orders -v a')
    await reader.tiered('orders', 1)
    await reader.follow('A running node')
    await reader.stop('SIGKILL')
    await reader.follow('In a bucket', 0, 1)
    await reader.ask('produce orders -v b')
    await reader.tiered('orders', 2)
    const before = reader.objects()

    await reader.follow('Rehearsing', 0, 3)
    expect(await read()).toBe('a\n')
    await reader.ask('topic delete orders')
    expect(await reader.stop()).toContain('this is a rehearsal')
    await reader.follow('Rehearsing', 3)
    await reader.ask('produce orders -v x')
    expect(await read()).toBe('a\nb\nx\n')
    expect(await reader.stop()).toContain('this is a rehearsal')
    expect(reader.objects()).toEqual(before)
    // It has neither waited for its own lease nor been fenced.
    expect(await reader.stop()).not.toMatch(/"level":"(warn|error)".*(lease|fenced|upload)/)
  })

  it('restores a stopped node, and single topics of that into an empty one', async () => {
    const { reader, before } = await filled('serve')
    await reader.stop()
    await reader.follow('A stopped node')
    await reader.follow('Restoring a node')
    expect(await reader.content()).toEqual(before)

    await reader.follow('Single topics', 0, 3)
    await reader.stop()
    await reader.start('serve --data-dir other')
    await reader.follow('Single topics', 3)
    expect(await reader.content()).toEqual(before)
  })

  it('restores a running node with all that it had acknowledged', async () => {
    const { reader, before } = await filled('serve')
    await reader.ask('topic create busy')
    let [count, isWriting] = [0, true]
    const writing = (async () => {
      for (; isWriting; count++) await reader.ask(`produce busy -v ${count}`)
    })()
    await expect.poll(() => count).toBeGreaterThan(5)
    const acknowledged = Array.from({ length: count }, (_, at) => `${at}`)
    await reader.follow('A running node')
    isWriting = false
    await writing
    await reader.ask('topic delete orders')
    await reader.stop()
    await reader.follow('Restoring a node')
    expect(await reader.content()).toEqual(before)
    const busy = (await reader.ask('consume busy --from start --exit')).split('\n')
    expect(busy.slice(0, acknowledged.length)).toEqual(acknowledged)
  })

  it('restores a cluster', async () => {
    const { reader, before } = await filled('cluster')
    await reader.stop()
    await reader.follow('A cluster')
    expect(await reader.content()).toEqual(before)
  })
})

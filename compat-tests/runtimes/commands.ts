// What a user does with the command, however it is installed and whatever runs it.
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from '../runner/command.ts'
import { strace } from '../runner/toolchains.ts'
import { until } from '../servers/until.ts'
import { outputOf, type Project, type Words } from './installers.ts'

type Use = (project: Project, ottla: Words) => Promise<void>

const READY = /^(\{.*"msg":"ready"\})$/m

const newFolder = ({ folder }: Project) => mkdtempSync(join(folder, 'data-'))

/** Waits for a line of a server, passes its match to `use`, and then signals all its processes. */
async function serving(
  server: Command,
  line: RegExp,
  signal: NodeJS.Signals,
  use: (found: string) => Promise<void>,
): Promise<void> {
  try {
    const [, found = ''] = await until(`${line}`, () => {
      assert.equal(server.child.exitCode, null, server.printed + server.complaints)
      return line.exec(server.printed + server.complaints)
    })
    await use(found)
  } finally {
    await server.end(signal)
  }
}

async function post(url: string, body: string): Promise<string> {
  return (await fetch(url, { method: 'POST', body })).text()
}

async function registerSchema(registry: string): Promise<void> {
  const body = JSON.stringify({ schema: '"string"' })
  assert.match(await post(`${registry}/subjects/orders-value/versions`, body), /"id":1/)
}

/** The second start finds the lock of a killed process, and a third one that of a running one. */
export const serve: Use = async (project, ottla) => {
  const options = ['--host=127.0.0.1', '--port=0', `--data-dir=${newFolder(project)}`]
  const words: Words = [...ottla, 'serve', ...options]
  const first = project.start([...words, '--with=registry,sql'])
  await serving(first, READY, 'SIGKILL', async (line) => {
    const { addresses, schemaRegistry, sql } = JSON.parse(line)
    await registerSchema(schemaRegistry)
    const record = ['--schema=orders-value', '--value="tea"', '--compression=zstd']
    await project.run([...ottla, 'produce', 'orders', ...record, '-b', addresses[0]])
    assert.match(await post(`${sql}/sql`, 'select * from orders'), /"tea"/)
  })
  const second = project.start(words)
  await serving(second, READY, 'SIGINT', async (line) => {
    const from = ['--from=start', '--exit', '--decode', '-b', JSON.parse(line).addresses[0]]
    assert.match(await project.run([...ottla, 'consume', 'orders', ...from]), /^"tea"$/m)
    assert.match(outputOf(await project.start(words).finish()), /is in use by process \d+/)
  })
  assert.match(second.printed + second.complaints, /"msg":"stopped"/)
}

/** The command compacts in a thread, which loads its script and the codec by itself. */
export const compaction: Use = async (project, ottla) => {
  const keys = ['cleanup.policy=compact', 'roll.ms=1', 'cleaner.backoff.ms=50']
  const options = ['--host=127.0.0.1', '--port=0', `--data-dir=${newFolder(project)}`]
  const server = project.start([
    ...ottla,
    'serve',
    ...options,
    ...keys.map((key) => `--set=log.${key}`),
  ])
  await serving(server, READY, 'SIGINT', async (line) => {
    const client = (...words: string[]) =>
      project.run([...ottla, ...words, '-b', JSON.parse(line).addresses[0]])
    project.write('prices.txt', 'tea:old\ntea:new\n')
    await client('produce', 'prices', 'prices.txt', '-K', ':', '-z', 'zstd')
    await client('produce', 'prices', '-k', 'jam', '-v', 'last')
    const consume = () => client('consume', 'prices', '--from=start', '--exit')
    await until('compaction', async () => (await consume()).startsWith('new\nlast\n'))
  })
  assert.doesNotMatch(server.printed + server.complaints, /"level":"(warn|error)"/)
}

export const cluster: Use = async (project, ottla) => {
  const options = ['--host=127.0.0.1', '--base-port=0', `--data-dir=${newFolder(project)}`]
  const nodes = project.start([...ottla, 'cluster', '--with=registry', ...options])
  const printed = () => nodes.printed + nodes.complaints
  await serving(nodes, /^ready after \d+ ms: (\S+)\n/m, 'SIGINT', async (brokers) => {
    await registerSchema(/^registry: ([^,]+)/m.exec(printed())![1]!)
    await project.run([...ottla, 'produce', 'orders', '--value=tea', '-b', brokers])
  })
  assert.equal(printed().match(/ended with exit code 0/g)?.length, 3, printed())
}

export const run: Use = async (project, ottla) => {
  const program = ['sh', '-c', '"$@" -b "$KAFKA_BROKERS" && exit 7', 'sh', ...ottla]
  const words: Words = [...ottla, 'run', '--nodes=3', '--', ...program, 'produce', 't', '-v', 'a']
  const finished = await project.start(words).finish()
  assert.equal(finished.code, 7, outputOf(finished))
}

/**
 * Checks with strace that the runtime really syncs: the directory, a file that is replaced, and a
 * record. No test that reads the files back would notice a sync that was left out.
 */
export const syncs: Use = async (project, ottla) => {
  const [folder, trace] = [newFolder(project), join(newFolder(project), 'trace')]
  const options = ['-fy', '--seccomp-bpf', '-e', 'trace=fsync,fdatasync', '-o', trace]
  const program = [
    'sh',
    '-c',
    '"$@" -b "$KAFKA_BROKERS"',
    'sh',
    ...ottla,
    'produce',
    't',
    '-v',
    'a',
  ]
  await project.run([strace(), ...options, ...ottla, 'run', '--data-dir', folder, '--', ...program])
  const calls = readFileSync(trace, 'utf8').replaceAll(folder, 'DATA')
  assert.match(calls, /fsync\(\d+<DATA>/)
  assert.match(calls, /fsync\(\d+<DATA\/[^>]*\.tmp>/)
  assert.match(calls, /fdatasync\(\d+<DATA\/t-0\/\d+\.log>/)
}

import { execFileSync } from 'node:child_process'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { COMMANDS } from '../../../../src/cli/command-table.ts'
import { loadBrokerCommand } from '../../../../src/cli/commands/dispatch.ts'
import { bashReply, parseBashLine } from '../../../../src/cli/tools/completion/bash-line.ts'
import { verbsOf } from '../../../../src/cli/tools/completion/syntax.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { tool } from './tool-run.ts'

let broker: TestBroker
const ottla = (...args: string[]) =>
  tool(args, { variables: { KAFKA_BROKERS: `127.0.0.1:${broker.port}` } })

beforeAll(async () => {
  broker = await startTestBroker({ 'offsets.topic.num.partitions': '1' })
  await ottla('topic', 'create', 'orders', 'payments')
  for (const group of ['billing', 'b\x1b[2J', 'b\nfiles']) {
    await ottla('group', 'seek', group, '--to', 'start', '-t', 'orders')
  }
})
afterAll(() => broker.close())

describe('completion', () => {
  it.each([
    ['co', 'consume console config connect connector completion'],
    ['completion ', 'bash zsh fish'],
    ['config ', 'get set unset keys'],
    ['cluster re', 'resume restart rebalance'],
    ['help topic d', 'describe delete'],
    ['--mem', '--memory'],
    ['logs verify --', '--deep --help'],
    ['serve --log-format ', 'pretty json'],
    ['serve --with console,r', 'console,registry'],
    ['produce orders -z z', 'zstd'],
    ['consume --output=', '--output=table --output=json'],
    ['consume --exit orders ', 'orders payments'],
    ['topic alter orders ', ''],
    ['topic create o', ''],
    ['config set -t orders retention.m', 'retention.ms='],
    ['group describe b', 'billing'],
    ['group seek billing -t p', 'payments'],
    ['kafka-topics --describe --topic o', 'orders'],
    ['kafka-cluster un', 'unregister'],
    ['cluster drain ', '1'],
    ['consume -b 127.0.0.1:1 ', ''],
    ['consume --command-config none ', ''],
    ['nothing -h ', ''],
  ])('after "ottla %s" offers: %s', async (line, expected) => {
    const { stdout, stderr } = await ottla('completion', 'suggest', '--', 'zsh', ...line.split(' '))
    const [kind, ...lines] = stdout.trimEnd().split('\n')
    const words = lines.map((each) => each.split('\t')[0]).join(' ')
    expect([kind, words, stderr]).toEqual(['words', expected, ''])
  })

  it('leaves files to the shell', async () => {
    const { stdout } = await ottla(
      'completion',
      'suggest',
      '--',
      'bash',
      'ottla produce "a b" x',
      'x',
    )
    expect(stdout).toBe('files\n')
  })

  it('knows the options of the commands that the other program runs', async () => {
    for (const row of COMMANDS.filter(({ program }) => program === 'broker')) {
      const verbs = await verbsOf(row)
      for (const [verb, options] of Object.entries((await loadBrokerCommand(row)).options)) {
        expect(verbs[verb]?.options, `${row.name} ${verb}`).toMatchObject(options)
      }
    }
  })

  it.each(['', "'", '"'])('quotes a name for bash after %s', (quote) => {
    const name = `a $(x) \`y\` "z" \\ !* é;'`
    const reply = bashReply(parseBashLine(`ottla ${quote}a`), 'a', name)
    const word = quote + reply + (reply.endsWith(quote) ? '' : quote)
    expect(execFileSync('sh', ['-c', `printf %s ${word}`], { encoding: 'utf8' })).toBe(name)
    expect(parseBashLine(`ottla ${word}`).words).toEqual(['ottla', name])
  })
})

import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { escapeControls, escapeControlsInLines } from '../../../src/base/escape-controls.ts'
import type { ClusterHealth } from '../../../src/cli/local-cluster/cluster-health.ts'
import { statusPage } from '../../../src/cli/local-cluster/status-page.ts'
import { logsCommand } from '../../../src/cli/logs/command.ts'
import { type LogsCommand, parseKafkaDumpLog } from '../../../src/cli/logs/options.ts'
import { styleFor } from '../../../src/cli/style.ts'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { startTestBroker, type TestBroker } from '../../start-broker.ts'
import { tool } from './tools/tool-run.ts'

const RAW = '\u001b]0;title\u0007\r\u009b2J\u202e'
const ESCAPED = '\\u001b]0;title\\u0007\\u000d\\u009b2J\\u202e'
const OBEYED = /[^\P{Cc}\n\t]|\p{Bidi_Control}/u
const GROUP = `group\n${RAW}`

const disk = new MemoryDisk()
let broker: TestBroker
let stopMember: () => Promise<void>

beforeAll(async () => {
  const keys = {
    'group.initial.rebalance.delay.ms': '0',
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
  }
  broker = await startTestBroker(keys, quietLogger, new NodeClock(), disk)
  const kafka = new Kafka({
    clientId: `client${RAW}`,
    brokers: [`127.0.0.1:${broker.port}`],
    logLevel: logLevel.NOTHING,
    retry: { retries: 50, initialRetryTime: 20, maxRetryTime: 200 },
  })
  const producer = kafka.producer({ transactionalId: `payments\n${RAW}` })
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.send({ topic: 't', messages: [{ key: RAW, value: RAW, headers: { h: RAW } }] })
  await transaction.commit()
  await producer.disconnect()
  const member = kafka.consumer({ groupId: GROUP, maxWaitTimeInMs: 20 })
  stopMember = () => member.disconnect()
  await member.connect()
  await member.subscribe({ topic: 't' })
  await member.run({ eachMessage: async () => undefined })
})

afterAll(async () => {
  await stopMember()
  await broker.close()
})

function run(line: string, isTerminal: boolean) {
  const server = `127.0.0.1:${broker.port}`
  const words = line.split(' ').map((word) => ({ GROUP, SERVER: server })[word] ?? word)
  return tool(words, { isTerminal, variables: { KAFKA_BROKERS: server, NO_COLOR: '1' } })
}

describe('control characters of clients', () => {
  const namesOnly = [
    'group list',
    'group describe GROUP',
    'kafka-consumer-groups --bootstrap-server SERVER --list',
    'kafka-consumer-groups --bootstrap-server SERVER --describe --all-groups --members',
    'kafka-groups --bootstrap-server SERVER --list',
    'kafka-transactions --bootstrap-server SERVER list',
  ]
  const withRecords = [
    'consume t --from start -n 1',
    'consume t --from start -n 1 -f %k,%h',
    'kafka-console-consumer --bootstrap-server SERVER --topic t --from-beginning --max-messages 1',
  ]

  it.each([...namesOnly, ...withRecords])('are escaped on a terminal only: %s', async (line) => {
    const { stdout } = await run(line, true)
    expect(stdout).toContain(namesOnly.includes(line) ? `\\u000a${ESCAPED}` : ESCAPED)
    expect(stdout).not.toMatch(OBEYED)
    expect((await run(line, false)).stdout).toContain(RAW)
  })

  it('do not include the colours of a format', async () => {
    const { stdout } = await run('consume t --from start -n 1 -f \u001b[1m%v\\x1b[m', true)
    expect(stdout).toBe(`\u001b[1m${ESCAPED}\u001b[m`)
  })

  it.each([
    'group list -o json',
    'consume t --from start -n 1 -o json',
    'consume t --from start -n 1 -f rpk',
  ])('keep their meaning in JSON on a terminal: %s', async (line) => {
    const { stdout } = await run(line, true)
    expect(stdout).not.toMatch(OBEYED)
    expect(JSON.parse(stdout)).toEqual(JSON.parse((await run(line, false)).stdout))
  })

  it('are escaped in errors, also when the output is a pipe', async () => {
    const { stderr } = await run('group delete GROUP', false)
    expect(stderr).toContain(ESCAPED)
    expect(stderr).not.toMatch(OBEYED)
  })

  it('are escaped in dumps of logs', async () => {
    const dump = async (command: LogsCommand, isTerminal: boolean) => {
      let text = ''
      const write = async (more: string) => {
        text += more
      }
      await logsCommand(command, { disk, style: styleFor(false), write, isTerminal })
      return text
    }
    const paths = ['/data/t-0']
    const file = '/data/t-0/00000000000000000000.log'
    const kafkas = parseKafkaDumpLog(['--print-data-log', '--files', file]) as LogsCommand
    const own: LogsCommand = { name: 'logs dump', paths, batches: true, records: true }
    for (const text of [await dump(kafkas, true), await dump(own, true)]) {
      expect(text).toContain('\\u009b2J\\u202e')
      expect(text).not.toMatch(OBEYED)
    }
    expect(await dump(kafkas, false)).toContain(`payload: ${RAW}`)
  })

  it('are escaped on the status page of a cluster', () => {
    const node = { id: 7, address: RAW, rack: RAW, pid: null, inService: true, leads: 0 }
    const health: ClusterHealth = {
      health: 'degraded',
      reasons: [RAW],
      controllerId: null,
      brokers: { total: 1, inService: 1 },
      topics: null,
      partitions: null,
      nodes: [{ ...node, state: 'joined' }],
    }
    expect(statusPage(styleFor(false), health, [RAW]).split(ESCAPED)).toHaveLength(5)
  })

  it('do not include the letters and joiners of any script', () => {
    const text = 'Grüße שלום می\u200cخواهم 👩\u200d💻'
    expect(escapeControls(text)).toBe(text)
    expect(escapeControlsInLines(`${text}\t\n`)).toBe(`${text}\t\n`)
  })
})

import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { Producer } from '../../../../src/client/producer.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { HostileClient } from '../../../hostile/hostile-client.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { tool } from './tool-run.ts'

let broker: TestBroker
let server: readonly string[]

beforeAll(async () => {
  broker = await startTestBroker({
    'group.initial.rebalance.delay.ms': '0',
    'offsets.topic.num.partitions': '1',
    'num.partitions': '1',
  })
  server = ['--bootstrap-server', `127.0.0.1:${broker.port}`]
})
afterAll(() => broker.close())

const produce = (topic: string, input: string, ...more: string[]) =>
  tool(['kafka-console-producer', ...server, '--topic', topic, ...more], { input })
const consume = (topic: string, count: number, ...more: string[]) =>
  tool([
    ...['kafka-console-consumer', ...server, '--topic', topic],
    ...['--max-messages', String(count), ...more],
  ])
const groups = (...args: string[]) => tool(['kafka-consumer-groups', ...server, ...args])
const withProperty = (option: string, ...properties: string[]) =>
  properties.flatMap((property) => [option, property])

describe('console producer and consumer', () => {
  it.each(['none', 'gzip', 'snappy', 'lz4', 'zstd'])(
    'pass lines through with %s',
    async (codec) => {
      const lines = Array.from({ length: 300 }, (_, number) => `line ${number}\n`).join('')
      await produce(codec, lines, '--compression-codec', codec)
      const { stdout, stderr, code } = await consume(codec, 300, '--from-beginning')
      expect([code, stdout, stderr]).toEqual([0, lines, 'Processed a total of 300 messages\n'])
    },
  )

  it('support keys, headers, null values, partitions and offsets', async () => {
    const parse = ['parse.key=true', 'key.separator=;', 'parse.headers=true', 'null.marker=NULL']
    await produce(
      'fields',
      'a:1,b:two\tkey;välue\na:3\tkey;NULL\n',
      ...withProperty('--reader-property', ...parse),
    )
    const show = ['key', 'headers', 'partition', 'offset'].map((what) => `print.${what}=true`)
    const { stdout } = await consume(
      'fields',
      2,
      '--from-beginning',
      ...withProperty('--formatter-property', ...show),
    )
    expect(stdout).toBe(
      'Partition:0\tOffset:0\ta:1,b:two\tkey\tvälue\nPartition:0\tOffset:1\ta:3\tkey\tnull\n',
    )
  })

  it('a line without a separator stops the producer, after the previous lines were sent', async () => {
    const { code, stderr } = await produce(
      'broken',
      `${`a\t${'b'.repeat(900_000)}\n`.repeat(20)}c\n`,
      ...withProperty('--property', 'parse.key=true'),
    )
    expect(code).toBe(1)
    expect(stderr).toContain("No key separator found on line number 21: 'c'")
    const { stdout } = await tool(['kafka-get-offsets', ...server, '--topic', 'broken'])
    expect(stdout).toBe('broken:0:20\n')
  })

  it('starts at an offset or at the end, and stops after a timeout', async () => {
    await produce('positions', '0\n1\n2\n')
    const partition = ['--partition', '0']
    expect((await consume('positions', 1, ...partition, '--offset', '2')).stdout).toBe('2\n')
    const silent = await consume('positions', 1, '--timeout-ms', '1')
    expect([silent.code, silent.stdout]).toEqual([0, ''])
    expect(silent.stderr).toContain('TimeoutException')
  })

  it('prints the records before one that cannot be printed, and commits only those', async () => {
    await produce('mixed', 'aaaa\nbbbb\nc\ndddd\n')
    const group = ['--group', 'picky', '--from-beginning']
    const failed = await consume(
      'mixed',
      4,
      ...group,
      '--value-deserializer',
      'IntegerDeserializer',
    )
    expect([failed.code, failed.stdout]).toEqual([1, '1633771873\n1650614882\n'])
    expect(failed.stderr).toMatch(
      /^Processed a total of 2 messages\nThe deserializer reads 4 bytes, but a record has 1\. /,
    )
    expect((await consume('mixed', 2, ...group)).stdout).toBe('c\ndddd\n')
    await groups('--delete', '--group', 'picky')
  })

  it.each([
    ['Short', '0001 000100 00', '1'],
    ['Integer', '00000001 0000000100', '1'],
    ['Long', '0000000000000001 000000000000000100', '1'],
    ['Float', '3dcccccd 3dcccccd00 7f800000', '0.1 Infinity'],
    ['Double', '8000000000000000 800000000000000000', '-0.0'],
    ['Boolean', '01 0100 02 00', 'true false'],
  ])('%sDeserializer prints as Java does, and refuses what Java does', async (type, hex, shown) => {
    const values = hex.split(' ').map((each) => Buffer.from(each, 'hex'))
    const client = await clusterClient(`127.0.0.1:${broker.port}`)
    onTestFinished(() => client.close())
    const producer = new Producer(client)
    for (const value of values) await producer.send({ topic: type, key: null, value })
    await producer.flush()
    const how = ['--value-deserializer', `${type}Deserializer`, '--skip-message-on-error']
    const { stdout } = await consume(type, values.length, '--from-beginning', ...how)
    expect(stdout.trim().split('\n')).toEqual(shown.split(' '))
  })

  it('stops on a signal', async () => {
    await produce('endless', 'one\n')
    const { code, stderr } = await tool(
      ['kafka-console-consumer', ...server, '--topic', 'endless', '--from-beginning'],
      { stopWhen: (stdout) => stdout.includes('one') },
    )
    expect([code, stderr]).toEqual([0, 'Processed a total of 1 messages\n'])
  })
})

describe('kafka-consumer-groups', () => {
  it('a group continues at its offsets, or where they are reset to', async () => {
    await produce('work', '0\n1\n2\n3\n')
    const read = (count: number) => consume('work', count, '--group', 'team', '--from-beginning')
    expect((await read(2)).stdout).toBe('0\n1\n')
    expect((await groups('--list')).stdout).toBe('team\n')
    const described = await groups('--describe', '--group', 'team')
    expect(described.stdout).toMatch(/^team +work +0 +2 +4 +2 +- +- +-$/m)
    expect(described.stderr).toBe("\nConsumer group 'team' has no active members.\n")
    const reset = (...how: string[]) =>
      groups('--reset-offsets', '--group', 'team', '--topic', 'work', ...how)
    const planned = await reset('--to-earliest')
    expect(planned.stdout).toMatch(/^team +work +0 +0$/m)
    expect(planned.stderr).toContain('--execute is missing')
    expect((await reset('--to-earliest', '--dry-run')).stderr).toBe('')
    expect((await reset('--shift-by', '-1', '--export')).stdout).toBe('work,0,1\n\n')
    await reset('--to-offset', '99', '--execute')
    expect((await groups('--describe', '--group', 'team')).stdout).toMatch(/ 4 +4 +0 /)
    const late = await reset('--to-datetime', '2100-01-01T00:00:00.000')
    expect(late.stdout).toMatch(
      /^\nWarn: Partition 0 of work has no record since that time, .+\n\nGROUP .+\nteam +work +0 +4\n$/,
    )
    expect((await reset('--topic', 'work:7', '--to-latest')).stdout).toBe(
      '\nError: Executing consumer group command failed due to Some partitions do not exist: work-7. kafka-topics --describe lists those that do.\n',
    )
    await reset('--to-datetime', '2000-01-01T00:00:00.000', '--execute')
    expect((await read(1)).stdout).toBe('0\n')
  })

  it('an active member is listed, and prevents an offset reset', async () => {
    await produce('busy', '0\n')
    const lookAtCrew = async () => {
      const told = await Promise.all([
        groups('--describe', '--group', 'crew', '--members', '--verbose'),
        groups('--reset-offsets', '--group', 'crew', '--topic', 'busy', '--to-latest'),
      ])
      // The last record that the member waits for.
      await produce('busy', '1\n')
      return told.map(({ stdout }) => stdout)
    }
    let seen: Promise<readonly string[]> | undefined
    await tool(
      [
        ...['kafka-console-consumer', ...server, '--topic', 'busy'],
        ...['--group', 'crew', '--from-beginning', '--max-messages', '2'],
      ],
      {
        stopWhen: () => {
          seen ??= lookAtCrew()
          return false
        },
      },
    )
    const [members, reset] = (await seen) ?? []
    expect(members).toMatch(/^crew +kafka-console-consumer-\S+ +\/127\.0\.0\.1 .* busy:0 /m)
    expect(reset).toContain('but the current state is Stable')
  })

  it("the target epoch of a member is that of the group's assignment", async () => {
    await produce('epochs', '0\n')
    const connection = await HostileClient.connect(broker.port)
    const join = (memberId: string) =>
      connection.send('ConsumerGroupHeartbeat', 1, {
        ...{ groupId: 'pair', memberId, memberEpoch: 0, rebalanceTimeoutMs: 60_000 },
        ...{ subscribedTopicNames: ['epochs'], topicPartitions: [] },
      })
    const { memberEpoch: own } = await vi.waitUntil(async () => {
      const response = await join('first')
      return response.errorCode === 0 && response
    })
    // The first member sends no further heartbeat, and so stays in its epoch.
    const target = await vi.waitUntil(async () => {
      const { memberEpoch } = await join('second')
      return memberEpoch > own && memberEpoch
    }, 10_000)
    const { stdout } = await groups('--describe', '--group', 'pair', '--members', '--verbose')
    expect(stdout).toMatch(new RegExp(`^pair +first .* ${own} +epochs:0 +${target} `, 'm'))
  })

  it('offsets and groups are deleted', async () => {
    await produce('past', '0\n')
    await consume('past', 1, '--group', 'gone', '--from-beginning')
    const forgotten = await groups('--delete-offsets', '--group', 'gone', '--topic', 'past')
    expect(forgotten.stdout).toMatch(/^past +0 +Successful *$/m)
    await consume('past', 1, '--group', 'gone', '--from-beginning')
    const { stdout } = await groups('--delete', '--group', 'gone')
    expect(stdout).toBe("Deletion of requested consumer groups ('gone') was successful.\n")
    const again = await groups('--delete-offsets', '--group', 'gone', '--topic', 'past')
    expect(again).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(
        /^\nError: The group id does not exist\.\n\nTOPIC .+\npast +0 +Error: \S+GroupIdNotFoundException: /,
      ),
    })
    const topic = ['--topic', 'past', '--shift-by', '1']
    const shifted = await groups('--reset-offsets', '--group', 'gone', ...topic)
    expect(shifted).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringMatching(/^Cannot shift offset for partition past-0 since /),
    })
    const missing = await groups('--describe', '--group', 'gone')
    expect(missing.code).toBe(0)
    expect(missing.stdout).toMatch(/^\nError: .*GroupIdNotFoundException: /)
  })
})

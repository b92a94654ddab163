import { describe, expect, it } from 'vitest'
import type { ToolContext } from '../../../../src/cli/tools/context.ts'
import { connectorIn, readConnectorFile } from '../../../../src/cli/tools/ottla/connector-file.ts'
import { Changes, outcomeOf } from '../../../../src/cli/tools/ottla/connector-watch.ts'
import type { ProgressData } from '../../../../src/services/connect/rest/data.ts'
import type { State } from '../../../../src/services/connect/runtime/states.ts'
import { ManualClock } from '../../manual-clock.ts'

describe('the file of a connector', () => {
  const id = '9007199254740993'

  it.each([
    ['a.json', `{"name": "shop", "config": {"connector.class": "C", "id": ${id}, "on": true}}`],
    ['a.txt', `// flat\r\n{"name": "shop", "connector.class": "C", "id": ${id}, "on": "true"}`],
    ['a.properties', `name = shop \r\n# about\r\nconnector.class=C\t\r\nid:${id}\r\non=true`],
    ['in/shop.properties', `connector.class=C\nid=${id}\non=true\n`],
  ])('is read from %s', (path, text) => {
    const config = { name: 'shop', 'connector.class': 'C', id, on: 'true' }
    expect(connectorIn(text, path).config).toEqual(config)
  })

  it('may have a byte that is not UTF-8 only in a comment of properties', async () => {
    const read = (text: string) => {
      const terminal = { input: () => [Buffer.from(text, 'latin1')] }
      return readConnectorFile('-', { terminal } as unknown as ToolContext)
    }
    const { config } = await read('# 5 \x80\nconnector.class=K\xc3\xb6ln')
    expect(config).toEqual({ 'connector.class': 'Köln' })
    for (const text of ['{"name":\n"5 \x80"}', 'connector.class=C\nname=5 \x80']) {
      await expect(read(text)).rejects.toThrow('standard input: line 2 is not valid UTF-8')
    }
  })

  it.each([
    [' \n', /^f is empty$/],
    ['{"a": 1,\n}', /^f: not valid JSON: .*line 2/],
    ['[{"name": "a"}]', /is a JSON object/],
    ['{"connector.class": "C", "topics": ["a"]}', /value of topics must be a string/],
    ['{"name": "a", "config": {"name": "b"}}', /another inside/],
    ['bootstrap.servers=localhost:1\nkey.converter=C', /configures a worker of Kafka Connect/],
    ['apiVersion: kafka.strimzi.io/v1\nkind: KafkaConnector', /YAML/],
    ['connector.class="C"', /quotes are a part/],
    ['{"config": {"connector.class": "C", "pwd": "[hidden]"}}', /in pwd; .*--show-secrets/],
    ['id,total\n1,2', /has no connector.class/],
    ['n\0a\0m\0e\0', /not UTF-8/],
  ])('is not %j', (text, message) => {
    expect(() => connectorIn(text, 'f')).toThrow(message)
  })
})

function shop(state: State, more: Partial<ProgressData> = {}, trace = '') {
  const part = { state, worker_id: 'w', trace }
  const status = { name: 'shop', type: 'source', connector: part, tasks: [{ id: 0, ...part }] }
  const counts = { records: 0, skipped: 0, lag: null, lagBytes: null, restarts: 0 }
  const others = { phase: null, snapshot: null, problem: null, warnings: [], details: {} }
  return [{ status, progress: { ...counts, ...others, ...more } }]
}

const reading = (rows: number) =>
  shop('RUNNING', { phase: 'snapshot', snapshot: { table: 't', rows, estimatedRows: 4_000 } })

it('tells each change of a connector once, and a snapshot every few seconds', () => {
  const clock = new ManualClock()
  const changes = new Changes(clock)
  const told = [shop('UNASSIGNED'), reading(1_000), reading(2_000)].map((it) =>
    changes.linesFor(it),
  )
  clock.advance(2_000)
  const failed = shop('FAILED', {}, 'no slot\nThe record: a secret')
  const later = [
    ...[reading(5_000), shop('RUNNING'), shop('RUNNING')],
    shop('RUNNING', { problem: 'no topic' }),
    ...[shop('RESTARTING', { problem: 'no route' }), failed, shop('UNASSIGNED'), failed, []],
  ]
  expect([...told.flat(), ...later.flatMap((it) => changes.linesFor(it))]).toEqual([
    'shop, snapshot: 1,000 of about 4,000 rows (25 %), at t',
    'shop, snapshot: 5,000 rows, at t',
    'shop has read its snapshot, and follows the changes',
    'shop is waiting: no topic',
    'shop is retrying: no route',
    'shop has failed: no slot',
    'shop has failed: no slot',
    'shop is deleted',
  ])
})

it('tells once that no worker takes a connector, but not at once', () => {
  const clock = new ManualClock()
  const changes = new Changes(clock)
  const told = [0, 9_000, 1_000, 60_000].map((ms) => {
    clock.advance(ms)
    return changes.linesFor(shop('UNASSIGNED', { warnings: ['it waits'] }))
  })
  expect(told).toEqual([[], [], ['shop is unassigned: it waits'], []])
})

it.each([
  [true, null],
  [false, 'waiting for open transactions'],
])('waits for a source to connect, and for its snapshot if asked: %s', async (waits, phase) => {
  const phases = ['connecting', 'waiting for open transactions']
  const answers = [
    ...phases.map((it) => shop('RUNNING', { phase: it })),
    reading(1),
    shop('RUNNING'),
  ]
  const clock = new ManualClock()
  const api = { all: async () => answers.shift() ?? [] }
  const change = { name: 'shop', what: 'created shop', waitsForSnapshot: waits }
  let json: unknown
  const watcher = { world: { clock }, complain: () => undefined }
  void outcomeOf(api, change, watcher).then((output) => ({ json } = output))
  const afterAMoment = () => {
    clock.advance(250)
    return json
  }
  await expect.poll(afterAMoment, { interval: 1 }).toMatchObject({ progress: { phase } })
})

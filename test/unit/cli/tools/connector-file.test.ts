import { describe, expect, it } from 'vitest'
import { connectorIn } from '../../../../src/cli/tools/ottla/connector-file.ts'
import { withoutSecrets } from '../../../../src/cli/tools/ottla/connector-output.ts'
import { Changes } from '../../../../src/cli/tools/ottla/connector-watch.ts'
import type { ProgressData, State } from '../../../../src/services/connect/rest/data.ts'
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

  it.each([
    [' \n', /^f is empty$/],
    ['{"a": 1,\n}', /^f: not valid JSON: .* line 2/],
    ['[{"name": "a"}]', /is a JSON object/],
    ['{"connector.class": "C", "topics": ["a"]}', /value of topics must be a string/],
    ['{"name": "a", "config": {"name": "b"}}', /another inside/],
    ['bootstrap.servers=localhost:1\nkey.converter=C', /configures a worker of Kafka Connect/],
    ['apiVersion: kafka.strimzi.io/v1\nkind: KafkaConnector', /YAML/],
    ['connector.class="C"', /quotes are a part/],
    ['id,total\n1,2', /has no connector.class/],
    ['n\0a\0m\0e\0', /not UTF-8/],
  ])('is not %j', (text, message) => {
    expect(() => connectorIn(text, 'f')).toThrow(message)
  })
})

it('hides the secrets of a config, but not what refers to them', () => {
  const reference = `\${env:PASSWORD}`
  const config = {
    'database.password': 'a',
    'aws.secret.access.key': reference,
    'value.converter.basic.auth.user.info': 'ann:a',
    'connection.url': 'jdbc:postgresql://db:5432/shop?user=ann&password=a&ssl=true',
    url: 'https://ann:a@b@registry:8081',
    'primary.key.mode': 'record_key',
  }
  expect(Object.values(withoutSecrets(config))).toEqual([
    '[hidden]',
    reference,
    '[hidden]',
    'jdbc:postgresql://db:5432/shop?user=ann&password=[hidden]&ssl=true',
    'https://ann:[hidden]@registry:8081',
    'record_key',
  ])
})

it('tells each change of a connector once, and a snapshot every few seconds', () => {
  const clock = new ManualClock()
  const changes = new Changes(clock)
  const lines = (state: State, more: Partial<ProgressData> = {}, trace = '') => {
    const part = { state, worker_id: 'w', trace }
    const status = { name: 'shop', type: 'source', connector: part, tasks: [{ id: 0, ...part }] }
    const counts = { records: 0, skipped: 0, lag: null, lagBytes: null, restarts: 0 }
    const progress = {
      snapshot: null,
      problem: null,
      warnings: [],
      details: {},
      ...counts,
      ...more,
    }
    return changes.linesFor([{ status, progress }])
  }
  const at = (rows: number) => ({
    snapshot: { table: 'public.orders', rows, estimatedRows: 4_000 },
  })
  const told = [lines('UNASSIGNED'), lines('RUNNING', at(1_000)), lines('RUNNING', at(2_000))]
  clock.advance(2_000)
  told.push(lines('RUNNING', at(5_000)), lines('RUNNING', { warnings: ['no key'] }))
  told.push(lines('RUNNING', { warnings: ['no key'] }))
  told.push(lines('RESTARTING', { problem: 'no route' }), lines('FAILED', {}, 'no slot'))
  expect([...told.flat(), ...changes.linesFor([])]).toEqual([
    'shop, snapshot: 1,000 of about 4,000 rows (25 %), at public.orders',
    'shop, snapshot: 5,000 rows, at public.orders',
    'shop has read its snapshot, and follows the changes',
    'shop, warning: no key',
    'shop is retrying: no route',
    'shop has failed: no slot',
    'shop is deleted',
  ])
})

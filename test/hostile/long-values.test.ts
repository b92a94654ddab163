import { beforeAll, describe, expect, it } from 'vitest'
import { prepareLinearPatterns } from '../../src/base/linear-pattern.ts'
import { PatternBudget } from '../../src/base/pattern-size.ts'
import { validateClientMetrics } from '../../src/config/client-metrics.ts'
import {
  brokerKeyRows,
  clientMetricsKeyRows,
  groupKeyRows,
  topicKeyRows,
} from '../../src/config/keys.ts'
import { parseValue } from '../../src/config/value.ts'
import type { Config } from '../../src/services/connect/plugins/definition.ts'
import { PLUGINS } from '../../src/services/connect/validation/table.ts'
import { validate } from '../../src/services/connect/validation/validate.ts'
import { countingWork } from './counted-work.ts'

const LENGTH = 6_000
/** Quadratic work is several times as much, even if it is spent only on each tenth character. */
const MAX_STEPS = 80 * LENGTH

const filled = (unit: string) => unit.repeat(LENGTH / unit.length)
const listOf = (item: (name: string) => string, count: number, separator = ',') =>
  Array.from({ length: count }, (_, index) => item(index.toString(36))).join(separator)

const VALUES = [
  ...['1', 'a', '@', '/a', '\\', '"', '${a:', 'a:b;'].map((unit) => `${filled(unit)}!`),
  filled('9'),
  `$${filled('9')}`,
  `http://${filled('語')}`,
  `jdbc:postgresql://shop:${filled('@')}:x`,
  `jdbc:postgresql://shop/?${filled('user=a&')}`,
  `${'t'.repeat(LENGTH / 2)}:${listOf((name) => name, LENGTH / 6)}`,
  listOf((name) => name, LENGTH / 4),
  listOf((name) => `${name}:1`, LENGTH / 6),
  listOf((name) => `${name}{999}`, LENGTH / 8),
  listOf((name) => `client_id=${name}{999}`, LENGTH / 18),
  `{"type":"struct","fields":[${listOf((name) => `{"field":"${name}","type":"int8"}`, LENGTH / 30)}]}`,
]

/** Returns the keys for which a value takes too many steps, each with the start of the value. */
function costly(keys: Iterable<string>, check: (key: string, value: string) => unknown): string[] {
  const names = [...keys]
  return countingWork((stepsOf) =>
    names.flatMap((key) =>
      VALUES.flatMap((value) => {
        const steps = stepsOf(() => check(key, value))
        return steps > MAX_STEPS ? `${key}=${value.slice(0, 30)}: ${steps}` : []
      }),
    ),
  )
}

/** The rules of a plugin are checked only if it has its required keys. */
const REQUIRED: Config = {
  'topic.prefix': 'shop',
  'database.hostname': 'localhost',
  'database.user': 'shop',
  'database.dbname': 'shop',
  'connection.url': 'jdbc:postgresql://shop@localhost/shop',
  's3.bucket.name': 'lake',
  'format.class': 'io.confluent.connect.s3.format.json.JsonFormat',
  'flush.size': '3',
  'partitioner.class': 'io.confluent.connect.storage.partitioner.TimeBasedPartitioner',
  'path.format': 'YYYY',
  'partition.duration.ms': '1000',
  'schema.registry.url': 'http://localhost',
  regex: '(.*)',
  replacement: '$1',
  ...{ 'topic.regex': '(.*)', 'topic.replacement': '$1', 'key.field.regex': '(.*)' },
  ...{ 'key.field.replacement': '$1', 'field.syntax.version': 'V2', 'target.type': 'unix' },
  ...{ spec: 'int8', field: 'a', fields: 'a', header: 'a', headers: 'a', operation: 'copy' },
  ...{ 'topic.field': 'a', 'value.literal': 'a', 'schema.version': '1' },
}

type Definition = (typeof PLUGINS.transforms)[number]

function keysFor({ keys }: Definition, prefix = ''): Config {
  const names = keys.map(({ name }) => name).filter((name) => name in REQUIRED)
  return Object.fromEntries(names.map((name) => [prefix + name, REQUIRED[name]!]))
}

function connectorOf(definition: Definition): Config {
  const topics = definition.type === 'sink' ? { topics: 'orders' } : {}
  return {
    name: 'shop',
    'connector.class': definition.className,
    ...topics,
    ...keysFor(definition),
  }
}

const SINK = connectorOf(PLUGINS.connectors.find(({ type }) => type === 'sink')!)
const inRequest = (config: Config) => validate(config, { budget: new PatternBudget() })

describe('the check of a long value takes steps in proportion to its length', () => {
  beforeAll(prepareLinearPatterns)

  it('or else this test notices it', () => {
    const withoutRepeats = (items: string[]) =>
      items.filter((item, at) => items.indexOf(item) === at)
    expect(costly(['key'], (_, value) => withoutRepeats(value.split(',')))).not.toEqual([])
  })

  it.each([
    ['broker', brokerKeyRows],
    ['topic', topicKeyRows],
    ['group', groupKeyRows],
  ])('for each key of a %s', (_, rows) => {
    expect(costly(rows.keys(), (key, value) => parseValue(rows.get(key)!, value))).toEqual([])
  })

  it('for each key of client metrics', () => {
    const check = (key: string, value: string) =>
      validateClientMetrics(key, value, new PatternBudget())
    expect(costly(clientMetricsKeyRows.keys(), check)).toEqual([])
  })

  it.each([
    ...PLUGINS.connectors.map((each) => [each.className, '', connectorOf(each)] as const),
    ...PLUGINS.converters.map((each) => {
      const config = { 'value.converter': each.className, ...keysFor(each, 'value.converter.') }
      return [each.className, 'value.converter.', { ...SINK, ...config }] as const
    }),
    ...PLUGINS.transforms
      .filter(({ className }) => !className.endsWith('$Key'))
      .map((each) => {
        const config = { 'transforms.a.type': each.className, ...keysFor(each, 'transforms.a.') }
        return [each.className, 'transforms.a.', { ...SINK, transforms: 'a', ...config }] as const
      }),
  ])('for each key of %s', (_, prefix, config) => {
    const { keys, problems } = inRequest(config)
    expect(problems).toEqual([])
    const names = keys.map(({ name }) => name).filter((name) => name.startsWith(prefix))
    expect(costly(names, (key, value) => inRequest({ ...config, [key]: value }))).toEqual([])
    expect(costly(['a name'], (_, name) => inRequest({ ...config, [prefix + name]: '' }))).toEqual(
      [],
    )
  })
})

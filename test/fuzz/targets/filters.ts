import assert from 'node:assert/strict'
import { covers, overlap, partsOfFilter } from '../../../src/gateways/mqtt/model/filters.ts'
import { isFilter, isTopicName } from '../../../src/gateways/mqtt/model/topics.ts'
import { TopicTree } from '../../../src/gateways/mqtt/routing/topic-tree.ts'
import { HttpError } from '../../../src/http/http-error.ts'
import { guessedField } from '../../../src/services/console/decoders.ts'
import { conditionOf, RecordFields } from '../../../src/services/console/field-conditions.ts'
import { FilterError, parseFilter } from '../../../src/services/push/filter.ts'
import { oneOf, type Parser, Refused } from '../parser.ts'

const record = {
  ...{ topic: 'orders', partition: 0, offset: 0, timestampMs: 0 },
  ...{ isLogAppendTime: false, isTransactional: false, leaderEpoch: 0 },
  key: Buffer.from('42'),
  headers: [
    { key: 'type', value: Buffer.from('order.paid') },
    { key: 'trace', value: null },
  ],
}

function filterRecord(input: Buffer): void {
  const text = `${input}`
  const matches = parseFilter(text)(record)
  if (text.trim() !== '') assert.equal(parseFilter(`NOT (${text})`)(record), !matches)
  parseFilter(text, { isPubSub: true })
}

/** A filter and a topic, in two lines. Four pieces of code match them, and must agree. */
function matchTopic(input: Buffer): void {
  const [written = '', topic = ''] = `${input}`.split('\n')
  if (!isFilter(written) || !isTopicName(topic)) throw new Refused()
  const { filter } = partsOfFilter(written)
  const [filters, topics] = [new TopicTree<true>(), new TopicTree<true>()]
  filters.set(filter, true)
  topics.set(topic, true)
  const matches = covers(filter.split('/'), topic.split('/'))
  assert.equal(overlap(filter.split('/'), topic.split('/')), matches)
  assert.equal(filters.matching(topic).includes(true), matches)
  assert.equal([...topics.within(filter)].includes(true), matches)
}

/** Field, operator, wanted text and the value of a record, in four lines. */
function searchRecord(input: Buffer): void {
  const [field = '', operator = '', wanted = '', value = ''] = `${input}`.split('\n')
  const bytes = Buffer.from(value)
  const fields = new RecordFields({
    record: { value: bytes, ...record },
    key: guessedField(record.key),
    value: guessedField(bytes),
    headers: record.headers.map(({ key, value }) => ({
      name: key,
      value: value && guessedField(value),
    })),
  })
  conditionOf(field, operator, wanted)(fields)
}

export const parsers: readonly Parser[] = [
  {
    name: 'Pub/Sub and webhooks',
    seeds: [
      'attributes:trace AND (attributes.type = "a\\u00e9\\n" OR NOT attributes."b c" != \'\')',
      'hasPrefix(attributes.type, "order.") OR -attributes:é',
    ],
    isRefusal: oneOf(FilterError),
    run: filterRecord,
  },
  {
    name: 'MQTT',
    seeds: ['a/+/c\na/b/c', '$share/g/a/#\na', '+/#\n$SYS/a', '/+\n/'],
    isRefusal: oneOf(Refused),
    run: matchTopic,
  },
  {
    name: 'the console',
    seeds: [
      'value.items.0.sku\neq\nA-1\n{"items":[{"sku":"A-1"},{"sku":null}]}',
      'a.b\ngt\n12345678901234567890\n{"a":[{"b":1},{"b":-2.5e3},[{"b":7}]]}',
      'a\nhas\nÉx\n{"a":["x","é",{"b":1}]}',
      'headers.type\nne\norder\n',
      'key\nset\n\n',
    ],
    isRefusal: oneOf(HttpError),
    run: searchRecord,
  },
]

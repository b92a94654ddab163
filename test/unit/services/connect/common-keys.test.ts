import { expect, it } from 'vitest'
import type { Config } from '../../../../src/services/connect/plugins/definition.ts'
import { validate } from '../../../../src/services/connect/validation/validate.ts'
import { plugins } from '../../../slow/connect-runtime/plugins.ts'
import { prefixed, problemsOf } from './open-plugins.ts'

const sourceProblems = (config: Config) =>
  validate({ name: 'source', 'connector.class': 'Numbers', ...config }, { plugins }).problems

it('overrides that only tune a client are accepted', () => {
  const config = { 'consumer.override.max.poll.records': '5', 'producer.override.linger.ms': '9' }
  expect([...problemsOf(config), ...sourceProblems(config)]).toEqual([])
})

it.each([
  'consumer.override.group.id',
  'consumer.override.sasl.jaas.config',
  'consumer.override.client.id',
  'producer.override.bootstrap.servers',
  'producer.override.transactional.id',
  'producer.override.partitioner.class',
  'admin.override.security.protocol',
])('%s is refused by name', (key) => {
  const problem = { key, message: expect.stringContaining(`${key} is not supported: `) }
  for (const check of [problemsOf, sourceProblems]) expect(check({ [key]: 'x' })).toEqual([problem])
})

it.each([
  ['a.include', '('],
  ['a.partitions', '0'],
  ['default.replication.factor', '0'],
  ['default.include', 'x'],
  ['unlisted.partitions', '1'],
  ['groups', [...Array(101).keys()].join()],
])('topic.creation.%s is checked', (name, value) => {
  const problems = sourceProblems(prefixed('topic.creation', { groups: 'a', [name]: value }))
  expect(problems.map(({ key }) => key)).toEqual([`topic.creation.${name}`])
})

import { expect, it } from 'vitest'
import { taskSettingsOf } from '../../../../../src/services/connect/runtime/prepare.ts'
import { routeFinder } from '../../../../../src/services/connect/runtime/worker/topic-routes.ts'
import { validate } from '../../../../../src/services/connect/validation/validate.ts'
import { plugins } from '../../../../slow/connect-runtime/plugins.ts'

const RENAME = 'RegexRouter regex=a replacement=b'

it.each([
  [RENAME, 'b', false],
  [`${RENAME} predicate=tombstone`, undefined, true],
  ['ByLogicalTableRouter topic.regex=a topic.replacement=b', 'b', true],
  ['Filter predicate=a', null, true],
  ['Filter predicate=a negate=true', 'a', false],
  ['Filter predicate=tombstone', 'a', true],
  ['ExtractNewRecordState', 'a', true],
  ['ExtractNewRecordState route.by.field=x', undefined, true],
  ['EventRouter', null, true],
])('%s leads the topic a to %s', (words, topic, isTransformed) => {
  const pairs = `type=${words}`.split(' ').map((pair) => `transforms.t.${pair}`.split('='))
  const config = {
    ...{ name: 'routed', 'connector.class': 'Numbers', transforms: 't', predicates: 'a,tombstone' },
    ...{ 'predicates.a.type': 'TopicNameMatches', 'predicates.a.pattern': 'a' },
    ...{ 'predicates.tombstone.type': 'RecordIsTombstone', ...Object.fromEntries(pairs) },
  }
  const plan = taskSettingsOf(validate(config, { plugins }).settings!)
  expect(routeFinder(plan)('a')).toEqual({ topic, isTransformed })
})

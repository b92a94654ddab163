import type { GroupSpec, StartOptions } from '../contract/contract.ts'
import {
  COUNT,
  COUNT_OR_DIGITS,
  descriptionOf,
  either,
  FLAG,
  type Kind,
  listOf,
  NUMBER,
  type OptionKinds,
  objectOf,
  oneOf,
  required,
  TEXT,
} from './checked-options.ts'
import { SERVICE_OPTIONS } from './service-options.ts'
import { TEST_OPTIONS } from './test-defaults.ts'
import { PROPERTIES, TOPICS } from './topic-fields.ts'
import { USERS } from './user-fields.ts'

const OFFSET = objectOf({
  topic: required(TEXT),
  partition: required(COUNT_OR_DIGITS),
  offset: required(either(NUMBER, COUNT_OR_DIGITS, COUNT.is)),
})
const GROUP = descriptionOf<GroupSpec>({
  groupId: required(TEXT),
  offsets: required(listOf('{ topic, partition, offset }', OFFSET)),
})
const LOGGER: Kind = {
  is: 'a logger',
  accepts: (value) => typeof Object(value).child === 'function',
}
const LOG_LEVEL = oneOf('trace', 'debug', 'info', 'warn', 'error', 'silent')

export const START_OPTIONS: OptionKinds<StartOptions> = {
  host: TEXT,
  port: COUNT,
  tls: FLAG,
  users: USERS,
  storage: either(oneOf('memory'), objectOf({ dir: required(TEXT) }), "'memory' or { dir }"),
  ...SERVICE_OPTIONS,
  topics: TOPICS,
  init: TEXT,
  groups: listOf('{ groupId, offsets }', GROUP),
  anyReplicationFactor: FLAG,
  dev: FLAG,
  ...TEST_OPTIONS,
  properties: PROPERTIES,
  logger: either(LOGGER, LOG_LEVEL, 'a log level or a logger'),
  seed: NUMBER,
  recordedRequests: COUNT,
}

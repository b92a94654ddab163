import { MAX_NODES } from '../../launch/options.ts'
import type { NewBrokerOptions } from '../contract/contract.ts'
import { COUNT, FLAG, type OptionKinds } from './checked-options.ts'
import { PROPERTIES, TOPICS } from './topic-fields.ts'
import { USERS } from './user-fields.ts'

export const NEW_BROKER_OPTIONS: OptionKinds<NewBrokerOptions> = {
  topics: TOPICS,
  properties: PROPERTIES,
  brokers: {
    is: `a number from 1 to ${MAX_NODES}`,
    accepts: (value) => COUNT.accepts(value) && Number(value) >= 1 && Number(value) <= MAX_NODES,
  },
  anyReplicationFactor: FLAG,
  schemaRegistry: FLAG,
  users: USERS,
  tls: FLAG,
}

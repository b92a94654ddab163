import { StateTopic, type StateTopicOptions } from '../state/state-topic.ts'

export type { Decision, KeyAndValue, LogState as SchemaState } from '../state/state-topic.ts'

/** The compacted topic that stores the schemas, `_schemas` by default. */
export class SchemaLog extends StateTopic {
  constructor(options: Omit<StateTopicOptions, 'transactionalId'>) {
    super({ transactionalId: `ottla-schema-registry-${options.topic}`, ...options })
  }
}

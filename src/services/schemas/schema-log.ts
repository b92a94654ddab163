import { CompactedLog, type CompactedLogOptions } from '../state/compacted-log.ts'

export type { Decision, KeyAndValue, LogState as SchemaState } from '../state/compacted-log.ts'

/** The compacted topic that stores the schemas, `_schemas` by default. */
export class SchemaLog extends CompactedLog {
  constructor(options: Omit<CompactedLogOptions, 'transactionalId'>) {
    super({ transactionalId: `ottla-schema-registry-${options.topic}`, ...options })
  }
}

/** The names of connectors' topics, groups and transactions: docs/formats/connector-format.md. */

import { OWN_TOPICS } from '../../../config/own-topics.ts'
import type { JobNames } from '../../jobs/store.ts'
import { CONNECTOR_NAME } from '../plugins/names.ts'

export const CONNECTORS = {
  noun: 'connector',
  plural: 'connectors',
  names: CONNECTOR_NAME,
} as const satisfies JobNames

export const OFFSETS_TOPIC = OWN_TOPICS.connectOffsets.name

/** A sink's group is named as in Kafka Connect, so that the sink can move between the two. */
export function groupOf(connector: string): string {
  return `connect-${connector}`
}

export function transactionalIdOf(connector: string): string {
  return `ottla-connect-${connector}`
}

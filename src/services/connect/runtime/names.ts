/** What connectors are called in the cluster. docs/reference/connector-format.md has the details. */

import { OWN_TOPICS } from '../../../config/own-topics.ts'
import type { JobNames } from '../../jobs/store.ts'

export const CONNECTORS = {
  noun: 'connector',
  plural: 'connectors',
  names: {
    pattern: /^(?!\s|\.\.?$)[^\p{Cc}\p{Cs}]{1,200}(?<!\s)$/u,
    rule: 'up to 200 characters, no control character, and no blank at its ends',
  },
} as const satisfies JobNames

/** It has the configs, and so their passwords. */
export const CONNECTORS_TOPIC = OWN_TOPICS.connectors.name
export const OFFSETS_TOPIC = OWN_TOPICS.connectOffsets.name

/** As in Kafka Connect, so that a sink can move between the two. */
export function groupOf(connector: string): string {
  return `connect-${connector}`
}

export function transactionalIdOf(connector: string): string {
  return `ottla-connect-${connector}`
}

/** The names of connectors' topics, groups and transactions: docs/formats/connector-format.md. */

import type { GroupDescription } from '../../../client/group-descriptions.ts'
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

/** The `group.instance.id` of a running sink. It is the same for all, as each has its own group. */
export const SINK_INSTANCE_ID = 'ottla-sink'

/** Returns the name of the sink that is a member of the group, if there is one. */
export function sinkIn({ groupId, members }: GroupDescription): string | undefined {
  const hasSink = members.some(({ instanceId }) => instanceId === SINK_INSTANCE_ID)
  return hasSink && groupId.startsWith(groupOf('')) ? groupId.slice(groupOf('').length) : undefined
}

export function transactionalIdOf(connector: string): string {
  return `ottla-connect-${connector}`
}

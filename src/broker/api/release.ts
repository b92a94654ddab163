// What the release of `ottla.like` offers to clients. Nodes and their services keep all of Ottla.
import type { ApiName } from '#protocol'
import { hasClientMetrics, type ReleaseFacts } from '../../config/like/facts.ts'
import type { ApiRow } from './api-row.ts'
import type { RequestContext } from './request-context.ts'
import { claimsToBeService } from './services-of-nodes.ts'

export type Versions = readonly [lowest: number, highest: number]

/** Returns the release that the broker stands for to this caller, if any. */
export function releaseFor({
  broker,
  caller,
}: Pick<RequestContext, 'broker' | 'caller'>): ReleaseFacts | undefined {
  const { release } = broker.config
  return release === undefined || claimsToBeService(caller) ? undefined : release
}

/** Returns the versions of an API that both Ottla and the release have, or undefined for none. */
export function offeredVersions(
  release: ReleaseFacts | undefined,
  name: string,
  row: Pick<ApiRow<ApiName>, 'versions' | 'nodesOnly' | 'isUnadvertised' | 'enabledBy'>,
): Versions | undefined {
  if (release === undefined || row.nodesOnly || row.isUnadvertised) return row.versions
  // Kafka too offers the APIs of telemetry only when it is configured for them.
  if (row.enabledBy !== undefined) return hasClientMetrics(release) ? row.versions : undefined
  const theirs = release.api.get(name)
  return theirs && [Math.max(theirs[0], row.versions[0]), Math.min(theirs[1], row.versions[1])]
}

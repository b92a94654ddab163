import {
  ApiKey,
  type ApiVersionsRequest,
  type ApiVersionsResponseDraft,
  ErrorCode,
} from '#protocol'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import type { ReleaseFacts } from '../../../config/like/facts.ts'
import { SOFTWARE_OF_SERVICES } from '../../../security/principal.ts'
import { levelsIn, supportedIn } from '../../controller/features.ts'
import { type ApiTable, enabledApis, servedFrom } from '../api-row.ts'
import { offeredVersions, releaseFor } from '../release.ts'
import type { Handler, RequestContext } from '../request-context.ts'

// ApiVersions v0–5
// Lists the supported APIs and features (KIP-35). The response is the same for all clients, before
// and after authentication, but not in place of a SASL token: kafka_ex 1.1 overlooks that its
// OAUTHBEARER token is refused, and learns it from this response.
// v3: flexible body, but never a flexible response header; name and version of the client
// (KIP-511); features (KIP-584). Java clients 3.x fail on a supported feature with minimum 0, so
// those features are left out below v4. v5: the cluster and node that the client expects. Any other
// node returns REBOOTSTRAP_REQUIRED (KIP-1242).
export function apiVersionsHandler(table: () => ApiTable): Handler<'ApiVersions'> {
  /** The advertised APIs, cached per config, since several brokers may run in one process. */
  const kept = new WeakMap<BrokerConfig, ApiVersionsResponseDraft['apiKeys']>()
  const keptOfRelease: typeof kept = new WeakMap()
  return (context, request) => {
    if (context.caller.sasl?.expectsToken === true) {
      context.caller.closeBehindResponse('ApiVersions in place of a SASL token')
      return { errorCode: ErrorCode.ILLEGAL_SASL_STATE, apiKeys: [] }
    }
    if (
      context.apiVersion >= 3 &&
      !isSane(request.clientSoftwareName, request.clientSoftwareVersion)
    ) {
      return { errorCode: ErrorCode.INVALID_REQUEST, apiKeys: [] }
    }
    if (context.apiVersion >= 5) {
      const errorCode = refusalOfTarget(context, request)
      if (errorCode !== ErrorCode.NONE) return { errorCode, apiKeys: [] }
    }
    context.caller.apiVersionsVersion = context.apiVersion
    const { config } = context.broker
    const { clientSoftwareName: name, clientSoftwareVersion: version } = request
    if (name.startsWith(SOFTWARE_OF_SERVICES)) {
      context.caller.claimedIncarnationId = name.slice(SOFTWARE_OF_SERVICES.length)
    } else {
      context.caller.software = { name, version }
    }
    const release = releaseFor(context)
    const apiKeys = (release ? keptOfRelease : kept).getOrInsertComputed(config, () =>
      advertised(enabledApis(table(), config), config.get('ottla.old.clients.enable'), release),
    )
    const { levels, epoch } = context.broker.controller.finalizedFeatures()
    return {
      errorCode: ErrorCode.NONE,
      apiKeys,
      throttleTimeMs: 0,
      supportedFeatures: features(context.apiVersion, release),
      finalizedFeaturesEpoch: epoch,
      finalizedFeatures: [...levelsIn(release, levels)].map(([name, level]) => ({
        name,
        maxVersionLevel: level,
        minVersionLevel: level,
      })),
    }
  }
}

/**
 * Checks that the client has reached the node it expects: the address may have passed to another
 * node or cluster since.
 */
function refusalOfTarget(
  { broker }: RequestContext,
  { clusterId, nodeId }: ApiVersionsRequest,
): ErrorCode {
  // With a bootstrap server, the client does not know the cluster and node yet, and names neither.
  if (clusterId === null && nodeId === -1) return ErrorCode.NONE
  if (clusterId === null || nodeId < 0) return ErrorCode.INVALID_REQUEST
  const isWanted = clusterId === broker.metadata.current.clusterId && nodeId === broker.brokerId
  return isWanted ? ErrorCode.NONE : ErrorCode.REBOOTSTRAP_REQUIRED
}

function advertised(
  table: ApiTable,
  oldClients: boolean,
  release: ReleaseFacts | undefined,
): ApiVersionsResponseDraft['apiKeys'] {
  const rows = new Map(Object.entries(table))
  return Object.entries(ApiKey)
    .flatMap(([name, apiKey]) => {
      const row = rows.get(name)
      if (row === undefined || row.nodesOnly === true || row.isUnadvertised === true) return []
      const offered = offeredVersions(release, name, row)
      if (offered === undefined) return []
      const served = row.advertisedFromLowest === true ? 0 : servedFrom(row, oldClients)
      return [{ apiKey, minVersion: Math.max(offered[0], served), maxVersion: offered[1] }]
    })
    .sort((left, right) => left.apiKey - right.apiKey)
}

function features(
  apiVersion: number,
  release: ReleaseFacts | undefined,
): ApiVersionsResponseDraft['supportedFeatures'] {
  return [...supportedIn(release)].flatMap(([name, [minVersion, maxVersion]]) =>
    minVersion === 0 && apiVersion < 4 ? [] : [{ name, minVersion, maxVersion }],
  )
}

/**
 * Reports whether the client's name and version are acceptable. Kafka allows only letters, digits,
 * dots and dashes. The texts go into logs and metrics, so being short and printable is enough here;
 * a client with an underscore or a plus sign in its version is not rejected.
 */
function isSane(...texts: readonly string[]): boolean {
  return texts.every((text) => /^[\x21-\x7e][\x20-\x7e]{0,254}$/.test(text))
}

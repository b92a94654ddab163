import { committedOffsets } from '../client/committed-offsets.ts'
import { listGroups } from '../client/groups.ts'
import type { KafkaClient } from '../client/kafka-client.ts'
import { listTransactions } from '../client/transactions.ts'
import { isInternalTopic } from '../config/internal-topics.ts'
import { SCHEMAS_TOPIC } from '../config/own-topics.ts'
import { type Acl, covers, isWildcard, Operation, ResourceType } from '../security/acls/acl.ts'
import { guardOf } from '../security/acls/authorizer.ts'
import type { Cluster } from './cluster.ts'

/** The topics, groups or transactional ids here: those that come from the source, and own ones. */
export class Resources {
  readonly #type: ResourceType
  readonly #copied: readonly string[]
  readonly #own: readonly string[]

  constructor(type: ResourceType, copied: readonly string[], own: readonly string[]) {
    this.#type = type
    this.#copied = copied.toSorted()
    this.#own = own.toSorted()
  }

  copiedUnder(acl: Acl): Generator<string> {
    return namesUnder(this.#copied, acl)
  }

  hasCopiedUnder(acl: Acl): boolean {
    return !this.copiedUnder(acl).next().done
  }

  /** Those of the services count only if the ACL names them, since no wildcard reaches them. */
  hasOwnUnder(acl: Acl): boolean {
    return namesUnder(this.#own, acl).some((name) =>
      acl.resourceName.startsWith(guardOf(Operation.READ, this.#type, name) ?? ''),
    )
  }
}

function* namesUnder(sorted: readonly string[], acl: Acl): Generator<string> {
  const start = isWildcard(acl) ? '' : acl.resourceName
  let [low, high] = [0, sorted.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (sorted[middle]! < start) low = middle + 1
    else high = middle
  }
  while (low < sorted.length && covers(acl, sorted[low]!)) yield sorted[low++]!
}

/** `copied` are the topics that the mirror copies or is about to copy. */
export function topicsHere(cluster: Cluster, name: string, copied: readonly string[]): Resources {
  const { mirrors, topicsByName } = cluster.image
  const { sourceClusterId } = cluster.mirror(name)
  const names = new Set([...copied, SCHEMAS_TOPIC])
  const own = [...topicsByName.values()]
    .filter((topic) => !names.has(topic.name) && !isInternalTopic(topic.name))
    .filter(
      ({ mirrored }) =>
        mirrors.get(mirrored?.mirrorName ?? '')?.sourceClusterId !== sourceClusterId,
    )
    .map((topic) => topic.name)
  return new Resources(ResourceType.TOPIC, copied, own)
}

/** A group is this cluster's own if the source lacks it, or if it has read an own topic. */
export async function groupsHere(
  { client, image }: Cluster,
  source: KafkaClient,
  copiedTopics: readonly string[],
): Promise<Resources> {
  const topics = new Set(copiedTopics)
  const isOwnTopic = (name: string) => !topics.has(name) && !image.topicsByName.get(name)?.mirrored
  const copied = new Set((await listGroups(source)).map(({ groupId }) => groupId))
  const own: string[] = []
  for (const { groupId, protocolType } of await listGroups(client)) {
    // A group with nothing but the mirror's commits has no protocol, so most need no request.
    const offsets =
      copied.has(groupId) && protocolType !== '' ? await committedOffsets(client, groupId) : []
    if (offsets.some(({ topic }) => isOwnTopic(topic))) copied.delete(groupId)
    if (!copied.has(groupId)) own.push(groupId)
  }
  return new Resources(ResourceType.GROUP, [...copied], own)
}

/** A mirror copies no transactional ids, so all that exist here are this cluster's own. */
export async function transactionalIdsHere({ client }: Cluster): Promise<Resources> {
  const own = (await listTransactions(client)).map(({ transactionalId }) => transactionalId)
  return new Resources(ResourceType.TRANSACTIONAL_ID, [], own)
}

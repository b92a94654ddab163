import { createHash } from 'node:crypto'
import { ErrorCode } from '#protocol'
import { inChunks } from '../base/in-chunks.ts'
import type { AclImage } from '../broker/metadata/image.ts'
import { ANY_ACL, listAcls } from '../client/acls.ts'
import { BrokerError } from '../client/broker-error.ts'
import type { KafkaClient } from '../client/kafka-client.ts'
import { TimeBudget } from '../env/time-budget.ts'
import { type Acl, ANY_USER, aclKey, PatternType, ResourceType } from '../security/acls/acl.ts'
import {
  type AclChoice,
  allows,
  chooseAcls,
  followsSource,
  isOfStoppedTopic,
  isWide,
  overlap,
  type Target,
} from './acl-choice.ts'
import type { Cluster } from './cluster.ts'
import { lacksPermission, refusal, someOf } from './problems.ts'
import { groupsHere, Resources, topicsHere, transactionalIdsHere } from './resources.ts'

const ACLS_PER_CHANGE = 1_000
const MAX_NAMED = 100
const WITHOUT = '--no-acls does without'
const NOUNS: Readonly<Record<number, string>> = {
  [ResourceType.TOPIC]: 'topic',
  [ResourceType.GROUP]: 'group',
  [ResourceType.TRANSACTIONAL_ID]: 'transactional id',
}

/**
 * Resolves to undefined if the source has no authorizer. Rejects if this cluster would not enforce
 * its ACLs.
 */
export async function sourceAcls(
  cluster: Cluster,
  source: KafkaClient,
): Promise<Acl[] | undefined> {
  const acls = await listAcls(source, ANY_ACL).catch((error: unknown) => {
    const code = error instanceof BrokerError ? error.code : undefined
    if (code === ErrorCode.SECURITY_DISABLED) return undefined
    if (code !== ErrorCode.CLUSTER_AUTHORIZATION_FAILED) throw error
    throw refusal(`${lacksPermission('Describe on the cluster')}; ${WITHOUT}`)
  })
  if (acls === undefined) return undefined
  if (!cluster.host.config.get('authorizer.class.name')) {
    throw refusal(
      `this cluster has no authorizer, so everybody could read the copies. Set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer here; ${WITHOUT}`,
    )
  }
  // Other brokers know groups and roles of users, and Kafka 4.4 ranges of addresses (KIP-1276).
  const idle = acls.find(
    (acl) =>
      !allows(acl) &&
      acl.resourceType in NOUNS &&
      (!/^user:/i.test(acl.principal) || acl.host.includes('/')),
  )
  if (idle === undefined) return acls
  throw refusal(
    `the denial for ${idle.principal} from ${idle.host} on the ${textOf(idle)} would deny nothing here. Replace it at the source by denials for single users and addresses; ${WITHOUT}`,
  )
}

/** Rejects if the source has an authorizer, and this cluster has none. */
export async function requireGuardedCopies(cluster: Cluster, source: KafkaClient): Promise<void> {
  if (!cluster.host.config.get('authorizer.class.name')) await sourceAcls(cluster, source)
}

export interface SyncedAcls {
  readonly aclCount: number
  /** Notes on the ACLs of the source that are left out. */
  readonly omissions: string[]
}

/**
 * Copies the ACLs of the topics, and those of all groups and transactional ids. Those of the
 * cluster stay behind: who administers the source need not do so here. An ACL that the source has
 * lost is removed only if this mirror has created it, which its id shows. Denials come first and go
 * last, so that nobody is allowed too much in between. Rejects unless all ACLs are in place.
 */
export async function syncAcls(
  cluster: Cluster,
  source: KafkaClient,
  name: string,
  topics: readonly string[],
): Promise<SyncedAcls> {
  const atSource = await sourceAcls(cluster, source)
  if (atSource === undefined) return { aclCount: 0, omissions: [] }
  const budget = new TimeBudget(cluster.host.clock)
  const stored = new Map<string, AclImage>()
  for (const acl of cluster.image.acls.values()) {
    if (budget.isOver()) await budget.pause()
    stored.set(aclKey(acl), acl)
  }
  const target = await targetOf(cluster, source, name, { topics, atSource, stored })
  const choice = await chooseAcls(atSource, target, budget)
  const left: AclImage[] = []
  for (const [key, acl] of stored) {
    if (budget.isOver()) await budget.pause()
    if (!choice.wanted.has(key) && acl.id === idOf(name, acl)) left.push(acl)
  }
  const missing = [...choice.wanted].flatMap(([key, acl]) => (stored.has(key) ? [] : acl))
  const add = async (acls: readonly Acl[]) => {
    for (const some of inChunks(acls, ACLS_PER_CHANGE)) {
      const added = some.map((acl) => ({ id: idOf(name, acl), ...acl }))
      const [problem] = await cluster.alter(name, { type: 'acls', added, removedIds: [] })
      if (problem !== undefined) throw refusal(problem.message)
    }
  }
  const remove = async (acls: readonly AclImage[]) => {
    for (const some of inChunks(acls, ACLS_PER_CHANGE)) {
      await cluster.alter(name, { type: 'acls', added: [], removedIds: some.map(({ id }) => id) })
    }
  }
  try {
    await add(missing.filter((acl) => !allows(acl)))
    await add(missing.filter(allows))
  } finally {
    await remove(left.filter((acl) => allows(acl) && followsSource(acl, target)))
  }
  await remove(staleDenials(left, target))
  requireNarrowed(cluster, name)
  return { aclCount: choice.wanted.size, omissions: omissionsOf(atSource, choice) }
}

interface Known {
  readonly topics: readonly string[]
  readonly atSource: readonly Acl[]
  readonly stored: ReadonlyMap<string, Acl>
}

async function targetOf(
  cluster: Cluster,
  source: KafkaClient,
  name: string,
  { topics, atSource, stored }: Known,
): Promise<Target> {
  const { config } = cluster.host
  const { sourceClusterId } = cluster.mirror(name)
  const alike = [...cluster.image.mirrors.values()].filter(
    (it) => it.sourceClusterId === sourceClusterId,
  )
  const hasOtherSource = ofOtherSources(cluster, name).length > 0
  // Listing them takes requests, and only an allowance that is not stored whole needs the names.
  const listed = async (type: ResourceType, list: () => Promise<Resources>) => {
    const isUndecided = (acl: Acl) =>
      acl.resourceType === type && allows(acl) && (hasOtherSource || !stored.has(aclKey(acl)))
    return [type, atSource.some(isUndecided) ? await list() : new Resources(type, [], [])] as const
  }
  return {
    resources: new Map([
      await listed(ResourceType.GROUP, () => groupsHere(cluster, source, topics)),
      await listed(ResourceType.TRANSACTIONAL_ID, () => transactionalIdsHere(cluster)),
      [ResourceType.TOPIC, topicsHere(cluster, name, topics)],
    ]),
    stored,
    stoppedTopics: new Set(alike.flatMap((it) => it.stoppedTopics)).difference(new Set(topics)),
    hasOtherSource,
    allowsEveryone: config.get('allow.everyone.if.no.acl.found'),
    maxAcls: config.get('ottla.acls.max'),
  }
}

function ofOtherSources(cluster: Cluster, name: string) {
  const { sourceClusterId } = cluster.mirror(name)
  return [...cluster.image.mirrors.values()].filter(
    (other) => !other.isStopped && other.sourceClusterId !== sourceClusterId,
  )
}

/** The allowances of stopped topics stay, and so must the denials that limit them. */
function staleDenials(left: readonly AclImage[], target: Target): AclImage[] {
  const staying = left.filter((acl) => allows(acl) && !followsSource(acl, target))
  const limits = (denial: Acl, allowance: Acl) =>
    overlap(denial, allowance) &&
    (denial.principal === allowance.principal ||
      [denial.principal, allowance.principal].includes(ANY_USER))
  return left
    .filter((acl) => !allows(acl) && !isOfStoppedTopic(acl, target))
    .filter((denial) => !staying.some((allowance) => limits(denial, allowance)))
}

/** Throws until the mirrors of other sources have taken back what would open this one's topics. */
function requireNarrowed(cluster: Cluster, name: string): void {
  for (const other of ofOtherSources(cluster, name)) {
    const isOpening = (acl: AclImage) =>
      allows(acl) && isWide(acl) && acl.id === idOf(other.name, acl)
    const acl = cluster.image.acls.values().find(isOpening)
    if (acl === undefined) continue
    throw refusal(
      `the mirror ${other.name} still allows ${acl.principal} the ${textOf(acl)}. If its next sync does not narrow that, run ottla acl delete`,
    )
  }
}

function patternOf({ patternType, resourceName }: Acl): string {
  return patternType === PatternType.PREFIXED ? `${resourceName}*` : resourceName
}

function textOf(acl: Acl): string {
  return `${NOUNS[acl.resourceType]} ${patternOf(acl)}`
}

function omissionsOf(atSource: readonly Acl[], { narrowed, unmatched }: AclChoice): string[] {
  const count = atSource.filter(({ resourceType }) => resourceType === ResourceType.CLUSTER).length
  const noteOn = (names: readonly string[], text: string) =>
    names.length === 0 ? [] : [`${text}: ${someOf([...new Set(names)].sort(), MAX_NAMED)}`]
  return [
    ...(count > 0 ? [`ACLs on the cluster itself are not copied; the source has ${count}`] : []),
    ...noteOn(
      unmatched.map(patternOf),
      'prefix ACLs that match no copied topic are not copied; create those that you need here',
    ),
    ...noteOn(
      narrowed.map((acl) => `${textOf(acl)} for ${acl.principal}`),
      "ACLs that would open this cluster's own resources allow only the copied topics and groups; create what else you need here",
    ),
  ]
}

function idOf(mirrorName: string, acl: Acl): string {
  const { resourceType, patternType, resourceName, principal, host } = acl
  const fields = [resourceType, patternType, resourceName, principal, host]
  const text = JSON.stringify([mirrorName, ...fields, acl.operation, acl.permissionType])
  return createHash('sha256').update(text).digest().subarray(0, 16).toString('base64url')
}

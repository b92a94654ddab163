import { ErrorCode, type NewMirror } from '#protocol'
import { PatternBudget } from '../base/pattern-size.ts'
import type { MirrorImage } from '../broker/metadata/image.ts'
import { BrokerError } from '../client/broker-error.ts'
import { describeConfigs, ResourceType } from '../client/configs.ts'
import type { KafkaClient } from '../client/kafka-client.ts'
import { isInternalTopic } from '../config/internal-topics.ts'
import { Operation } from '../security/acls/acl.ts'
import { sourceAcls } from './acl-sync.ts'
import type { Cluster } from './cluster.ts'
import { encryptProperties } from './credentials.ts'
import { lacksPermission, refusal, someOf, whileDoing } from './problems.ts'
import { compiledPattern } from './selection.ts'
import { sourceClient } from './source.ts'
import { planTopics } from './topic-plan.ts'

/** The value of `topicAuthorizedOperations` from a source that does not report permissions. */
const UNKNOWN_OPERATIONS = -2_147_483_648
const REHEARSAL = 'ottla.rehearsal'

/** Checks that a mirror will work, and stores it. Rejects with the first problem found. */
export async function createMirror(
  cluster: Cluster,
  name: string,
  wanted: NewMirror,
): Promise<void> {
  const before = requireRoom(cluster, name, wanted)
  const { topics, patterns, excludedPatterns, copiesAcls } = wanted
  const definition = {
    ...{ name, topics, patterns, excludedPatterns, copiesAcls, isStopped: false },
    properties: new Map(wanted.properties),
    stoppedTopics: before?.stoppedTopics ?? [],
  }
  const budget = new PatternBudget()
  for (const text of [...patterns, ...excludedPatterns]) {
    const reason = budget.refusalOf(text)
    if (reason !== undefined) throw refusal(reason)
    compiledPattern(text)
  }
  const internal = topics.find(isInternalTopic)
  if (internal !== undefined) throw refusal(`${internal} is internal, and cannot be copied`)
  const source = await sourceClient(cluster.host, definition)
  try {
    const asking = source.withRetries(() => source.metadata([]))
    const { clusterId, brokers } = await whileDoing('the source', asking)
    const sourceClusterId = clusterId ?? ''
    if (sourceClusterId === cluster.image.clusterId && !(await isRehearsal(source, brokers))) {
      throw refusal(`the source is this cluster itself, or has the same id: ${sourceClusterId}`)
    }
    if (before !== undefined && before.sourceClusterId !== sourceClusterId) {
      throw refusal(
        `the mirror copies the cluster ${before.sourceClusterId}, not ${sourceClusterId}`,
      )
    }
    await requireWorkable(cluster, source, { ...definition, sourceClusterId })
    const mirror = { ...wanted, properties: encryptProperties(cluster, name, wanted.properties) }
    await cluster.alter(name, { type: 'define', mirror, sourceClusterId })
  } finally {
    source.close()
  }
}

/**
 * Reports whether the source is a rehearsal, such as this cluster as of an earlier time. It is not
 * this cluster then, since a rehearsal runs no mirrors.
 */
async function isRehearsal(source: KafkaClient, brokers: readonly { readonly nodeId: number }[]) {
  const nodes = brokers.map(({ nodeId }) => ({ type: ResourceType.broker, name: String(nodeId) }))
  const doing = "the source has this cluster's id, and its configs cannot be read"
  const configs = await whileDoing(doing, describeConfigs(source, nodes))
  const rehearsing = configs.flat().filter((it) => it.name === REHEARSAL && it.value === 'true')
  return nodes.length > 0 && rehearsing.length === nodes.length
}

/** Checks the name and the number of mirrors before connecting. The controller checks again. */
function requireRoom(cluster: Cluster, name: string, wanted: NewMirror): MirrorImage | undefined {
  if (!/^[A-Za-z0-9][\w.-]{0,99}$/.test(name)) {
    throw refusal('the name of a mirror has up to 100 letters, digits, ".", "_" and "-"')
  }
  const { mirrors } = cluster.image
  const before = mirrors.get(name)
  const maxMirrors = cluster.host.config.get('ottla.mirrors.max')
  if (maxMirrors === 0 || (before === undefined && mirrors.size >= maxMirrors)) {
    const reason = `the cluster may have ${maxMirrors} mirrors (ottla.mirrors.max)`
    throw new BrokerError(ErrorCode.POLICY_VIOLATION, reason)
  }
  if (before === undefined || (wanted.replaces && !before.isStopped)) return before
  const advice = before.isStopped ? 'it is stopped, and can be deleted' : '--replace changes it'
  throw new BrokerError(ErrorCode.DUPLICATE_RESOURCE, `the mirror ${name} exists: ${advice}`)
}

async function requireWorkable(
  cluster: Cluster,
  source: KafkaClient,
  mirror: MirrorImage,
): Promise<void> {
  const plan = await whileDoing('the source', planTopics(cluster, source, mirror))
  // Problems of a topic that is already a copy must not keep the mirror from being changed.
  const copied = new Set(cluster.topicsOf(mirror.name).map(({ name }) => name))
  const problems = [...plan.problems, ...(await unreadable(source, plan.names))].filter(
    ({ topic }) => !copied.has(topic ?? ''),
  )
  const [first] = problems
  if (first !== undefined) {
    const alike = problems.filter(({ message }) => message === first.message)
    throw refusal(`${someOf(alike.map(({ topic }) => topic ?? ''))}: ${first.message}`)
  }
  if (mirror.copiesAcls) await whileDoing('ACLs cannot be copied', sourceAcls(cluster, source))
}

async function unreadable(source: KafkaClient, names: readonly string[]) {
  if (names.length === 0) return []
  const asking = source.withRetries(() =>
    source.send('Metadata', {
      topics: names.map((name) => ({ name })),
      allowAutoTopicCreation: false,
      includeTopicAuthorizedOperations: true,
    }),
  )
  const { topics } = await whileDoing('the source', asking)
  return topics
    .filter(({ topicAuthorizedOperations: allowed }) => allowed !== UNKNOWN_OPERATIONS)
    .filter(({ topicAuthorizedOperations: allowed }) => (allowed & (1 << Operation.READ)) === 0)
    .map(({ name }) => ({ topic: name, message: lacksPermission('Read') }))
}

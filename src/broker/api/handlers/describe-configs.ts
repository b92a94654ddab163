import {
  type DescribeConfigsRequest,
  type DescribeConfigsResponseDraft,
  ErrorCode,
  KafkaError,
  Phrase,
  phrased,
} from '#protocol'
import { ConfigSource } from '../../../config/broker-config.ts'
import {
  type ConfigEntry,
  describeBroker,
  describeClientMetrics,
  describeClusterDefaults,
  describeGroup,
  describeOthers,
  describeTopic,
} from '../../../config/describe.ts'
import { entriesOfRelease } from '../../../config/like/config-keys.ts'
import { within } from '../../../env/pause.ts'
import { requireResourceType } from '../../controller/release-configs.ts'
import { ConfigResourceType } from '../../metadata/metadata-image.ts'
import { describeLoggers, requireThisBroker } from '../broker-loggers.ts'
import { ConfigDrafts } from '../config-drafts.ts'
import { eachElement } from '../each-partition.ts'
import { releaseFor } from '../release.ts'
import type { Handler, RequestContext } from '../request-context.ts'
import { ResponseBudget } from '../response-budget.ts'
import { errorFields } from '../responses.ts'
import { unknownTopicError } from '../topic-description.ts'

type ResultDraft = DescribeConfigsResponseDraft['results'][number]
type EntryDraft = ResultDraft['configs'][number]

type Resource = DescribeConfigsRequest['resources'][number]

/** The limit on results that need nothing stored: repeats, and names that have only defaults. */
const MAX_EXTRA_BYTES = 12 * 1024 * 1024
/** The wait for a comparison of settings, as a multiple of the wait for one node. */
const COMPARISON_SHARE = 1.1

// DescribeConfigs v0–4
// Returns the effective configs of topics, groups, client metrics subscriptions and this broker,
// with the source of each value. Clients send requests for a broker's configs to that broker. The
// broker '' means the dynamic defaults of the whole cluster.
// v1: source and synonyms (KIP-226) instead of the default flag. v3: types and documentation
// (KIP-569). v4: flexible, and Ottla's tagged fields for the settings in which nodes differ, for
// why this broker's bucket fails, and for the nodes that it cannot reach.
export const describeConfigs: Handler<'DescribeConfigs'> = async (context, request) => {
  const drafts = new ConfigDrafts((entry) => entryDraft(entry, context.apiVersion, request))
  const budget = new ResponseBudget('configs')
  const extras = new ResponseBudget('repeated or unconfigured resources', MAX_EXTRA_BYTES)
  const named = new Set<string>()
  const results = await eachElement(
    context,
    request.resources,
    (resource): ResultDraft => {
      const key = `${resource.resourceType}/${resource.resourceName}`
      const isExtra = named.has(key) || hasOnlyDefaults(context, resource)
      named.add(key)
      budget.requireRoom()
      if (isExtra) extras.requireRoom()
      const result = describe(context, resource, drafts)
      return budget.take(isExtra ? extras.take(result) : result)
    },
    ({ resourceType, resourceName }, errorCode, errorMessage) => ({
      errorCode,
      errorMessage,
      resourceType,
      resourceName,
      configs: [],
    }),
  )
  const { reachability, replicas, settingsWatch } = context.broker
  // Authorization has removed the brokers from the request of a client that may not see them.
  const isAllowed = results.some(({ resourceType }) => resourceType === ConfigResourceType.BROKER)
  const failure = request.includeBucketFailure && isAllowed && replicas.remoteLogs?.failure
  const [differences, unreachableNodes = null] = await Promise.all([
    request.includeDifferences && isAllowed ? differencesNow(context) : null,
    request.includeUnreachableNodes && isAllowed ? reachability?.unreachableNodes() : null,
  ])
  const bucketFailure = failure || null
  const wrongClocks = (request.includeDifferences && isAllowed && settingsWatch?.wrongClocks) || []
  const bound = request.includeMemoryOrigin && isAllowed ? context.broker.config.memory.bound : null
  const ofNodes = { differences, wrongClocks, unreachableNodes }
  return {
    throttleTimeMs: 0,
    results,
    bucketFailure,
    memoryOrigin: bound?.origin ?? null,
    ...ofNodes,
  }
}

/** Resolves to null if a broker's settings are unknown. The client then asks each node itself. */
async function differencesNow({ broker: { settingsWatch, clock, config } }: RequestContext) {
  if (settingsWatch === undefined) return null
  // A comparison begins when the last one has ended, and both may wait for a node that is cut off.
  // The result of the last one is then at most seconds old.
  const limitMs = COMPARISON_SHARE * config.get('controller.quorum.request.timeout.ms')
  const isComplete = await within(clock, limitMs, settingsWatch.compare(), () => true)
  return isComplete ? settingsWatch.differences : null
}

/** Reports whether the resource is a group or subscription for which no config is stored. */
function hasOnlyDefaults({ broker }: RequestContext, resource: Resource): boolean {
  const { resourceType: type, resourceName: name } = resource
  const { groupConfigs, clientMetricsConfigs } = broker.metadata.current
  if (type === ConfigResourceType.GROUP) return !groupConfigs.has(name)
  return type === ConfigResourceType.CLIENT_METRICS && !clientMetricsConfigs.has(name)
}

function describe(
  context: RequestContext,
  { resourceType, resourceName, configurationKeys }: Resource,
  drafts: ConfigDrafts<EntryDraft>,
): ResultDraft {
  const entries = entriesOf(context, resourceType, resourceName)
  const keys = new Set(configurationKeys)
  const requested = keys.size === 0 ? entries : entries.filter(({ name }) => keys.has(name))
  return { resourceType, resourceName, configs: drafts.of(requested), ...errorFields(undefined) }
}

function entriesOf(
  context: RequestContext,
  resourceType: number,
  resourceName: string,
): readonly ConfigEntry[] {
  const { config, metadata } = context.broker
  const release = releaseFor(context)
  requireResourceType(release, resourceType)
  switch (resourceType) {
    case ConfigResourceType.TOPIC: {
      const topic = metadata.current.topicsByName.get(resourceName)
      if (topic === undefined) {
        throw new KafkaError(
          unknownTopicError(resourceName),
          phrased(Phrase.unknownTopic, 'there is no such topic'),
        )
      }
      return entriesOfRelease(release, 'topic', describeTopic(config, topic.configs))
    }
    case ConfigResourceType.BROKER: {
      const { brokerConfigs } = metadata.current
      const cluster = {
        source: ConfigSource.dynamicCluster,
        values: brokerConfigs.get('') ?? new Map(),
      }
      if (resourceName === '') {
        return [...describeClusterDefaults(config), ...describeOthers([cluster])]
      }
      requireThisBroker(context.broker, resourceName)
      const own = {
        source: ConfigSource.dynamicBroker,
        values: brokerConfigs.get(resourceName) ?? new Map(),
      }
      const fixed = { source: ConfigSource.static, values: config.listenerValues }
      const others = describeOthers([own, cluster, fixed])
      const known = entriesOfRelease(release, 'broker', describeBroker(config))
      return [...known.filter(({ name }) => others.every((each) => each.name !== name)), ...others]
    }
    case ConfigResourceType.GROUP:
      if (resourceName === '') {
        throw new KafkaError(ErrorCode.INVALID_REQUEST, 'the group has no name')
      }
      // A group may have configs before it exists.
      return entriesOfRelease(
        release,
        'group',
        describeGroup(config, metadata.current.groupConfigs.get(resourceName) ?? new Map()),
      )
    case ConfigResourceType.CLIENT_METRICS:
      if (resourceName === '') {
        throw new KafkaError(ErrorCode.INVALID_REQUEST, 'the subscription has no name')
      }
      return describeClientMetrics(
        config,
        metadata.current.clientMetricsConfigs.get(resourceName) ?? new Map(),
      )
    case ConfigResourceType.BROKER_LOGGER:
      requireThisBroker(context.broker, resourceName)
      return describeLoggers(context.broker)
    default:
      throw new KafkaError(
        ErrorCode.INVALID_REQUEST,
        `there are no configs of resource type ${resourceType} here`,
      )
  }
}

function entryDraft(
  entry: ConfigEntry,
  apiVersion: number,
  request: DescribeConfigsRequest,
): EntryDraft {
  const { name, value, readOnly, sensitive } = entry
  const fields = { name, value, readOnly, isSensitive: sensitive }
  if (apiVersion === 0) return { isDefault: entry.source === ConfigSource.default, ...fields }
  return {
    configSource: entry.source,
    synonyms: request.includeSynonyms ? entry.synonyms : [],
    configType: entry.typeCode,
    documentation: request.includeDocumentation ? entry.documentation : null,
    ...fields,
  }
}

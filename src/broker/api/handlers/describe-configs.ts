import {
  type DescribeConfigsRequest,
  type DescribeConfigsResponseDraft,
  ErrorCode,
  KafkaError,
} from '#protocol'
import { getOrMake } from '../../../base/get-or-make.ts'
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
import { ConfigResourceType } from '../../metadata/metadata-image.ts'
import { describeLoggers, requireThisBroker } from '../broker-loggers.ts'
import { ConfigDrafts } from '../config-drafts.ts'
import { eachElement } from '../each-partition.ts'
import type { Handler, RequestContext } from '../request-context.ts'
import { errorFields } from '../responses.ts'
import { unknownTopicError } from '../topic-description.ts'

type ResultDraft = DescribeConfigsResponseDraft['results'][number]
type EntryDraft = ResultDraft['configs'][number]

/** Limit on the configs in one response, for all resources together: enough for 25,000 topics. */
const MAX_CONFIGS = 1_000_000

// DescribeConfigs v0–4
// Returns the effective configs of topics, groups, client metrics subscriptions and this broker,
// with the source of each value. Clients send requests for a broker's configs to that broker. The
// broker '' means the dynamic defaults of the whole cluster.
// v1: source and synonyms (KIP-226) instead of the default flag. v3: types and documentation
// (KIP-569). v4: flexible.
export const describeConfigs: Handler<'DescribeConfigs'> = async (context, request) => {
  let described = 0
  const drafts = new ConfigDrafts((entry) => entryDraft(entry, context.apiVersion, request))
  const known = new Map<string, ResultDraft>()
  const results = await eachElement(
    context,
    request.resources,
    (resource): ResultDraft => {
      if (described >= MAX_CONFIGS) {
        const reason = `one answer describes at most ${MAX_CONFIGS} configs`
        throw new KafkaError(ErrorCode.POLICY_VIOLATION, reason)
      }
      const key = JSON.stringify(resource)
      const result = getOrMake(known, key, () => describe(context, resource, drafts))
      described += result.configs.length
      return result
    },
    ({ resourceType, resourceName }, errorCode, errorMessage) => ({
      errorCode,
      errorMessage,
      resourceType,
      resourceName,
      configs: [],
    }),
  )
  return { throttleTimeMs: 0, results }
}

function describe(
  context: RequestContext,
  { resourceType, resourceName, configurationKeys }: DescribeConfigsRequest['resources'][number],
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
  switch (resourceType) {
    case ConfigResourceType.TOPIC: {
      const topic = metadata.current.topicsByName.get(resourceName)
      if (topic === undefined) {
        throw new KafkaError(unknownTopicError(resourceName), 'there is no such topic')
      }
      return describeTopic(config, topic.configs)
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
      return [...describeBroker(config), ...describeOthers([own, cluster, fixed])]
    }
    case ConfigResourceType.GROUP:
      if (resourceName === '') {
        throw new KafkaError(ErrorCode.INVALID_REQUEST, 'the group has no name')
      }
      // A group may have configs before it exists.
      return describeGroup(config, metadata.current.groupConfigs.get(resourceName) ?? new Map())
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

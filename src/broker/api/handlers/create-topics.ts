import type { CreateTopicsResponseDraft } from '#protocol'
import { type ConfigEntry, describeTopic } from '../../../config/describe.ts'
import { entriesOfRelease } from '../../../config/like/config-keys.ts'
import type { CreatedTopic } from '../../controller/create-topics.ts'
import type { Outcome } from '../../controller/decision.ts'
import { chargePartitions } from '../charge-partitions.ts'
import { ConfigDrafts } from '../config-drafts.ts'
import { refusalOfTimeout } from '../departs-for.ts'
import { eachElement } from '../each-partition.ts'
import { areTooMany, inChunks } from '../in-chunks.ts'
import { releaseFor } from '../release.ts'
import type { Handler } from '../request-context.ts'
import { errorFields } from '../responses.ts'

const FIRST_VERSION_REFUSED_BY_QUOTA = 6

type ResultDraft = CreateTopicsResponseDraft['topics'][number]
type EntryDraft = NonNullable<ResultDraft['configs']>[number]

// CreateTopics v0–7
// Creates topics. The response is sent once their partitions are open on this node, or with
// REQUEST_TIMED_OUT after timeoutMs.
// v1: validateOnly. v4: -1 for the broker's defaults (KIP-464), accepted in all versions because
// kafkajs sends it in v3. v5: flexible, returns counts and effective configs (KIP-525). v6: may
// return THROTTLING_QUOTA_EXCEEDED (KIP-599). v7: topic ids (KIP-516).
export const createTopics: Handler<'CreateTopics'> = async (context, request) => {
  const { clock, config, controller } = context.broker
  const release = releaseFor(context)
  const topics = request.topics.map((topic) => {
    const { numPartitions, assignments } = topic
    const byDefault = numPartitions === -1 ? config.get('num.partitions') : numPartitions
    return {
      key: topic.name,
      name: topic.name,
      partitionCount: numPartitions,
      replicationFactor: topic.replicationFactor,
      assignments,
      configs: topic.configs,
      release,
      size: assignments.length || byDefault,
    }
  })
  const { validateOnly } = request
  const timeoutMs = context.isForwarded ? undefined : request.timeoutMs
  const charge = chargePartitions(context, FIRST_VERSION_REFUSED_BY_QUOTA)
  // Topics that are only validated do not exist for the next chunk.
  const whole = validateOnly || areTooMany(topics)
  const outcomes = await inChunks(
    { clock, controller, whole, refusal: refusalOfTimeout(context, request.timeoutMs) },
    topics,
    (chunk) => controller.topics.createTopics(chunk, { validateOnly, timeoutMs, charge }),
    ({ name }, error): [string, Outcome<CreatedTopic>] => [name, { error }],
  )
  const drafts = new ConfigDrafts(entryDraft)
  return {
    topics: await eachElement(
      context,
      // A topic that is named twice gets one result.
      [...new Map(outcomes)],
      ([name, { value, error }]): ResultDraft => {
        if (value === undefined) return { name, ...errorFields(error) }
        return {
          name,
          topicId: value.topicId,
          ...errorFields(undefined),
          numPartitions: value.partitionCount,
          replicationFactor: value.replicationFactor,
          configs:
            context.apiVersion >= 5
              ? drafts.of(entriesOfRelease(release, 'topic', describeTopic(config, value.configs)))
              : [],
        }
      },
      ([name], errorCode, errorMessage) => ({ name, errorCode, errorMessage }),
    ),
  }
}

function entryDraft({ name, value, readOnly, source, sensitive }: ConfigEntry): EntryDraft {
  return { name, value, readOnly, configSource: source, isSensitive: sensitive }
}

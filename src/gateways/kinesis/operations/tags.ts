import { streamFor } from '../access.ts'
import { parseArn } from '../api/arns.ts'
import { inAccount, invalidArgument, notFound } from '../api/errors.ts'
import { STREAM, TAG_KEY_LENGTH, TAGS } from '../api/members.ts'
import { integer, required, text, texts } from '../api/shapes.ts'
import { consumerIn } from '../consumers/consumer.ts'
import { type Call, type Operations, operation } from '../operation.ts'
import type { Consumer, StoredStream, Tags } from '../streams/stream.ts'

const MAX_TAGS = 50
const TAG_TEXT = /^[\p{L}\p{M}\p{Z}\p{N}_.:/=+\-@%]*$/u

const TAG_KEYS = required(texts(TAG_KEY_LENGTH, { min: 1, max: MAX_TAGS }))
const RESOURCE_ARN = required(
  text({
    pattern: /^arn:aws[^:]*:kinesis:[^:]*:\d{12}:(stream|channel|queue)\/\S+$/,
    shownPattern: 'arn:aws.*:kinesis:.*:\\d{12}:.*(stream|channel|queue)/\\S+',
    min: 1,
    max: 2_048,
  }),
)

export const tagOperations: Operations = {
  AddTagsToStream: operation({ Tags: required(TAGS), ...STREAM }, async (input, call) => {
    const stream = await streamFor(call, 'ALTER_CONFIGS', input)
    await call.gateway.streams.update(stream, ({ name, tags }) => ({
      tags: withTags(tags, input.Tags, name),
    }))
    return {}
  }),

  RemoveTagsFromStream: operation({ TagKeys: TAG_KEYS, ...STREAM }, async (input, call) => {
    const stream = await streamFor(call, 'ALTER_CONFIGS', input)
    await call.gateway.streams.update(stream, ({ name, tags }) => ({
      tags: withoutTags(tags, input.TagKeys, name),
    }))
    return {}
  }),

  ListTagsForStream: operation(
    {
      Limit: integer({ min: 1, max: MAX_TAGS }),
      ExclusiveStartTagKey: text(TAG_KEY_LENGTH),
      ...STREAM,
    },
    async (input, call) => {
      const { Limit = MAX_TAGS, ExclusiveStartTagKey = '' } = input
      const { tags } = await streamFor(call, 'DESCRIBE', input)
      const rest = tags.filter(([key]) => key > ExclusiveStartTagKey)
      return { Tags: listed(rest.slice(0, Limit)), HasMoreTags: rest.length > Limit }
    },
  ),

  TagResource: operation({ Tags: required(TAGS), ResourceARN: RESOURCE_ARN }, (input, call) =>
    changeTags(call, input.ResourceARN, (tags, stream) => withTags(tags, input.Tags, stream)),
  ),

  UntagResource: operation({ TagKeys: TAG_KEYS, ResourceARN: RESOURCE_ARN }, (input, call) =>
    changeTags(call, input.ResourceARN, (tags, stream) => withoutTags(tags, input.TagKeys, stream)),
  ),

  ListTagsForResource: operation({ ResourceARN: RESOURCE_ARN }, async ({ ResourceARN }, call) => {
    const stream = await streamFor(call, 'DESCRIBE', streamIn(ResourceARN))
    return { Tags: listed((consumerWith(ResourceARN, stream) ?? stream).tags) }
  }),
}

/** Returns all tags, in the order of their keys. Throws `KinesisError`. */
export function withTags(
  tags: Tags,
  added: ReadonlyMap<string, string> | undefined,
  stream: string,
): Tags {
  if (added === undefined) return tags
  const failed = `Failed to add tags to stream ${inAccount(stream)}`
  checkTexts([...added].flat(), failed)
  if ([...added.keys()].some((key) => key.toLowerCase().startsWith('aws:'))) {
    throw invalidArgument(`${failed} because the prefix aws: is reserved.`)
  }
  const all = new Map([...tags, ...added])
  if (all.size > MAX_TAGS) {
    throw invalidArgument(
      `${failed} because a given stream cannot have more than ${MAX_TAGS} tags associated with it.`,
    )
  }
  return [...all].sort(([left], [right]) => (left < right ? -1 : 1))
}

function withoutTags(tags: Tags, keys: readonly string[], stream: string): Tags {
  checkTexts(keys, `Failed to remove tags from stream ${inAccount(stream)}`)
  return tags.filter(([key]) => !keys.includes(key))
}

/** Refuses invalid characters. As in AWS, % is refused though a message lists it as valid. */
function checkTexts(all: readonly string[], failed: string): void {
  if (!all.every((each) => TAG_TEXT.test(each))) {
    throw invalidArgument(
      'Some tags contain invalid characters. Valid characters: Unicode letters, digits, white space, _ . / = + - % @.',
    )
  }
  if (all.some((each) => each.includes('%'))) {
    throw invalidArgument(
      `${failed} because some tags contained illegal characters. The allowed characters are Unicode letters, white-spaces, '_',',','/','=','+','-','@'.`,
    )
  }
}

function listed(tags: Tags): readonly object[] {
  return tags.map(([Key, Value]) => ({ Key, Value }))
}

async function changeTags(
  call: Call,
  arn: string,
  change: (tags: Tags, stream: string) => Tags,
): Promise<object> {
  const stream = await streamFor(call, 'ALTER_CONFIGS', streamIn(arn))
  await call.gateway.streams.update(stream, (stored) => {
    const consumer = consumerWith(arn, stored)
    const tags = change((consumer ?? stored).tags, stored.name)
    if (consumer === undefined) return { tags }
    return {
      consumers: stored.consumers.map((each) => (each === consumer ? { ...each, tags } : each)),
    }
  })
  return {}
}

function streamIn(arn: string): { readonly StreamName: string } {
  const parts = parseArn(arn)
  if (parts === undefined) throw notFound(`Resource ${arn} not found.`)
  return { StreamName: parts.stream }
}

/** Returns the consumer that an ARN names, or undefined for the ARN of a stream. */
function consumerWith(arn: string, stream: StoredStream): Consumer | undefined {
  const wanted = parseArn(arn)?.consumer
  return wanted && consumerIn(stream, { stream: stream.name, ...wanted })
}

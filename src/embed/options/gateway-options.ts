import type { KinesisOptions, PubSubOptions, ServiceOptions } from '../contract/contract.ts'
import {
  COUNT_OR_DIGITS,
  either,
  FLAG,
  listOf,
  OBJECT,
  objectOf,
  required,
  TEXT,
} from './checked-options.ts'

const STREAM = either(TEXT, objectOf({ name: required(TEXT), shards: COUNT_OR_DIGITS }))

export const KINESIS = either(
  FLAG,
  objectOf<KinesisOptions>({ streams: listOf('names or { name, shards }', STREAM) }),
  'true, false or { streams }',
)

export const PUBSUB = either(
  FLAG,
  objectOf<PubSubOptions>({
    project: TEXT,
    topics: listOf('names', TEXT),
    // The gateway checks the fields of each subscription.
    subscriptions: listOf('{ name, topic }', { ...OBJECT, is: '{ name, topic }' }),
  }),
  'true, false or { project, topics, subscriptions }',
)

/** Returns the keys of the broker for what the options `kinesis` and `pubsub` declare. */
export function declaredSettings({
  kinesis,
  pubsub,
}: Pick<ServiceOptions, 'kinesis' | 'pubsub'>): Record<string, string> {
  const { streams }: KinesisOptions = typeof kinesis === 'object' ? kinesis : {}
  const { project, topics, subscriptions }: PubSubOptions = typeof pubsub === 'object' ? pubsub : {}
  const settings = {
    'ottla.kinesis.streams': streams?.map(streamText).join(','),
    'ottla.pubsub.default.project': project,
    'ottla.pubsub.topics': topics?.join(','),
    'ottla.pubsub.subscriptions': subscriptions && JSON.stringify(subscriptions),
  }
  return Object.fromEntries(
    Object.entries(settings).flatMap(([key, value]) => (value ? [[key, value]] : [])),
  )
}

function streamText(stream: NonNullable<KinesisOptions['streams']>[number]): string {
  if (typeof stream === 'string') return stream
  return stream.shards === undefined ? stream.name : `${stream.name}:${stream.shards}`
}

import type { ApiName } from '#protocol'
import { isKafkajs } from '../../broker/api/kafkajs/is-kafkajs.ts'
import type { Caller, RequestContext } from '../../broker/api/request-context.ts'
import type { Place } from './chaos-log.ts'
import { type Call, type Disturber, run } from './disturber.ts'

export type Client =
  | 'Java'
  | 'kafkajs'
  | 'franz-go'
  | 'sarama'
  | 'kafka-go'
  | 'Platformatic'
  | 'kafka-python'
  | 'Ottla'
  | 'unnamed'
  | 'other'

const CLIENTS_BY_SOFTWARE: ReadonlyMap<string, Client> = new Map([
  ['apache-kafka-java', 'Java'],
  ['ottla', 'Ottla'],
  ['kgo', 'franz-go'],
  ['sarama', 'sarama'],
  ['kafka-python', 'kafka-python'],
  ['platformatic-kafka', 'Platformatic'],
])

/** The highest versions of kafkajs, for the APIs that come first on a connection. */
const VERSIONS_OF_KAFKAJS: { readonly [Name in ApiName]?: number } = {
  Produce: 7,
  Fetch: 11,
  Metadata: 6,
  JoinGroup: 5,
  SyncGroup: 3,
  Heartbeat: 3,
  OffsetCommit: 5,
  OffsetFetch: 4,
  EndTxn: 1,
  ConsumerGroupHeartbeat: -1,
}
const newerThanKafkajs = new WeakSet<Caller>()

/** Must see each request before `clientOf` is asked about it. */
export function noteVersion(api: ApiName, { apiVersion, caller }: RequestContext): void {
  if (apiVersion > (VERSIONS_OF_KAFKAJS[api] ?? Infinity)) newerThanKafkajs.add(caller)
}

/**
 * The stock clients that events are shaped for. aiokafka is among those that send no name. Both
 * kafkajs and Platformatic ask for versions only on their first connection.
 */
export function clientOf(context: RequestContext): Client {
  const { caller, clientId } = context
  const { software, apiVersionsVersion, metadataVersion } = caller
  if (software?.name) return CLIENTS_BY_SOFTWARE.get(software.name) ?? 'other'
  if (apiVersionsVersion === undefined && newerThanKafkajs.has(caller)) return 'Platformatic'
  const isLikeKafkaGo = apiVersionsVersion === 0 && (metadataVersion === 6 || metadataVersion === 8)
  if (isLikeKafkaGo || clientId?.includes('segmentio/kafka-go')) return 'kafka-go'
  return isKafkajs(context) ? 'kafkajs' : 'unnamed'
}

export function isCluster({ broker }: RequestContext): boolean {
  return broker.metadata.current.brokers.size > 1
}

/**
 * Executes a request, but does not tell the client so. Its connection closes if it is known to
 * recover. librdkafka may then hang for minutes and aiokafka fail, so all others get the error with
 * which Kafka gives up waiting for replicas.
 */
export async function loseResponse<Name extends ApiName>(
  disturber: Disturber,
  call: Call<Name>,
  place: Place,
  text: string,
) {
  const { api, context } = call
  const kind = api === 'Produce' ? 'lost-produce-response' : 'lost-commit-response'
  const error = api === 'EndTxn' ? 'COORDINATOR_NOT_AVAILABLE' : 'REQUEST_TIMED_OUT'
  const closes = losesConnection(context)
  disturber.log.record(
    kind,
    context,
    place,
    `${text}, but ${closes ? 'the connection closed' : `the answer was ${error}`}`,
  )
  if (closes) return disturber.apply({ drop: 'after' }, call)
  await run(call)
  return disturber.apply({ error }, call)
}

export function losesConnection(context: RequestContext): boolean {
  return ['Java', 'kafkajs', 'franz-go'].includes(clientOf(context))
}

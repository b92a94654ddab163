import type { ApiName } from '#protocol'
import { isKafkajs } from '../../broker/api/kafkajs/is-kafkajs.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import { type Call, type Disturber, run } from './disturber.ts'

/** The stock clients that events are shaped for. aiokafka is among those that send no name. */
export function clientOf(
  context: RequestContext,
): 'Java' | 'kafkajs' | 'franz-go' | 'Ottla' | 'unnamed' | 'other' {
  const name = context.caller.software?.name
  if (!name) return isKafkajs(context) ? 'kafkajs' : 'unnamed'
  if (name === 'apache-kafka-java') return 'Java'
  if (name === 'ottla') return 'Ottla'
  return name === 'kgo' ? 'franz-go' : 'other'
}

/**
 * Executes a request, but does not tell the client so. Its connection closes if it is known to
 * recover. librdkafka may then hang for minutes and aiokafka fail, so all others get the error with
 * which Kafka gives up waiting for replicas.
 */
export async function loseResponse<Name extends ApiName>(
  disturber: Disturber,
  call: Call<Name>,
  text: string,
) {
  const { api, context } = call
  const kind = api === 'Produce' ? 'lost-produce-response' : 'lost-commit-response'
  const error = api === 'EndTxn' ? 'COORDINATOR_NOT_AVAILABLE' : 'REQUEST_TIMED_OUT'
  const closes = losesConnection(context)
  disturber.record(
    kind,
    context,
    `${text}, but ${closes ? 'the connection closed' : `the answer was ${error}`}`,
  )
  if (closes) return disturber.apply({ drop: 'after' }, call)
  await run(call)
  return disturber.apply({ error }, call)
}

export function losesConnection(context: RequestContext): boolean {
  return ['Java', 'kafkajs', 'franz-go'].includes(clientOf(context))
}

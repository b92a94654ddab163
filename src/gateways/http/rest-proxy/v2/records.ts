import type { HttpResponse } from '../../../../env/env.ts'
import { HttpError } from '../../../../http/http-error.ts'
import { response } from '../../../../http/responses.ts'
import { authorize } from '../../access.ts'
import { CodedError } from '../../errors.ts'
import { type Call, numberIn } from '../call.ts'
import { Fetcher } from '../consuming/fetcher.ts'
import type { Instance } from '../consuming/instance.ts'
import type { Polls, Source } from '../consuming/polls.ts'
import { formatsIn, mediaTypeOf } from '../formats.ts'
import { boundsOf, partitionOf } from '../topics.ts'

const USUAL_TIMEOUT_MS = 1_000
const MAX_TIMEOUT_MS = 60_000

export async function pollInstance(call: Call, instance: Instance, polls: Polls) {
  const { format, minBytes, timeoutMs } = instance.settings
  const accept = call.request.header('accept')
  const accepted = formatsIn(accept)
  if (accepted.length > 0 && !accepted.includes(format) && !accept?.includes('*/*')) {
    const reason = `the instance has the format ${format}, so Accept must be ${mediaTypeOf(format)}`
    throw new CodedError(40601, reason)
  }
  const limits = limitsOf(call, timeoutMs)
  if (!(await instance.beginPoll(call, limits.endMs)))
    return response(200, mediaTypeOf(format), '[]')
  return polls.answer(call, instance, { format, minBytes, ...limits })
}

/** Reads a partition without a consumer instance, as Redpanda's proxy does. */
export async function pollPartition(call: Call, polls: Polls): Promise<HttpResponse> {
  const { gateway, request, user, path } = call
  authorize(user, 'READ', 'TOPIC', path['topic'])
  const [format = 'binary'] = formatsIn(request.header('accept'))
  const offset = numberIn(request.query.get('offset') ?? undefined)
  if (offset === undefined) throw new HttpError(400, 'the query needs an offset, such as ?offset=0')
  const limits = limitsOf(call, undefined)
  const { topic, partition } = await partitionOf(call)
  const cursor = { topic, partition, offset }
  const source: Source = {
    fetcher: new Fetcher(gateway.client),
    cursors: async () => [cursor],
    isCurrent: () => true,
    reset: async () => {
      const { beginning, end } = await boundsOf(call, cursor)
      const range = `begins at ${beginning} and ends at ${end}`
      throw new CodedError(40002, `${topic}-${partition} has no offset ${offset}: it ${range}`)
    },
  }
  try {
    return await polls.answer(call, source, { format, minBytes: 0, ...limits })
  } finally {
    source.fetcher.close()
  }
}

/** Reads a poll's limits. As in Confluent's proxy, a number below 1 means the default. */
function limitsOf({ gateway, request }: Call, ownTimeoutMs: number | undefined) {
  const positive = (name: string) => {
    const text = request.query.get(name) || '0'
    if (/^-?\d+$/.test(text)) return Number(text) > 0 ? Number(text) : undefined
    throw new HttpError(400, `${name} must be a whole number`)
  }
  const wantedMs = positive('timeout') ?? ownTimeoutMs ?? USUAL_TIMEOUT_MS
  const timeoutMs = Math.min(wantedMs, ownTimeoutMs ?? wantedMs, MAX_TIMEOUT_MS)
  return {
    endMs: gateway.client.world.clock.monotonicMs() + timeoutMs,
    maxBytes: positive('max_bytes') ?? Number.POSITIVE_INFINITY,
  }
}

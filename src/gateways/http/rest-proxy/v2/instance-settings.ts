import { randomUuid } from '#protocol'
import { HttpError } from '../../../../http/http-error.ts'
import type { Call } from '../call.ts'
import { RESETS } from '../consuming/assignment.ts'
import type { InstanceSettings } from '../consuming/instance.ts'
import { Fields } from '../fields.ts'
import { FORMATS } from '../formats.ts'

const INVALID_CONFIG = 42204
const MAX_NAME_LENGTH = 255
const MAX_MIN_BYTES = 10_000_000

const FIELDS = [
  ...['name', 'id', 'format', 'auto.offset.reset', 'auto.commit.enable', 'enable.auto.commit'],
  ...['fetch.min.bytes', 'responseMinBytes', 'consumer.request.timeout.ms', 'requestWaitMs'],
]

/** Reads the request that creates an instance. Rejects with `HttpError`. */
export async function settingsIn(call: Call): Promise<InstanceSettings> {
  const { gateway, path } = call
  const { group: groupId = '' } = path
  if (groupId.length > MAX_NAME_LENGTH) {
    throw new HttpError(400, `the name of a group has at most ${MAX_NAME_LENGTH} characters`)
  }
  const body = (await Fields.ofBody(call, INVALID_CONFIG)).only(FIELDS)
  const name =
    body.text('id') ??
    body.text('name') ??
    `rest-consumer-${randomUuid(gateway.context.env.random)}`
  // The name becomes a segment of the instance's URL.
  if (/^\.{0,2}$|\p{Surrogate}/u.test(name) || name.length > MAX_NAME_LENGTH) {
    body.refuse('name', `must have 1 to ${MAX_NAME_LENGTH} characters, and cannot be . or ..`)
  }
  const minBytes = (field: string) => body.integer(field, -1, MAX_MIN_BYTES)
  return {
    groupId,
    name,
    format: body.oneOf('format', FORMATS) ?? 'binary',
    reset: body.oneOf('auto.offset.reset', RESETS) ?? 'latest',
    commitsByItself:
      body.boolean('auto.commit.enable') ?? body.boolean('enable.auto.commit') ?? true,
    minBytes: minBytes('fetch.min.bytes') ?? minBytes('responseMinBytes') ?? 0,
    timeoutMs: body.integer('consumer.request.timeout.ms') ?? body.integer('requestWaitMs'),
  }
}

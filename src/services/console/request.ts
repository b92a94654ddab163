import { loggable } from '../../base/loggable.ts'
import { isInternalTopic } from '../../config/internal-topics.ts'
import { ownTopic } from '../../config/own-topics.ts'
import type { HttpRequest, HttpResponse } from '../../env/env.ts'
import { HttpError } from '../../http/http-error.ts'
import type { EndUser, Quota } from '../../http/listener-security.ts'
import type { Method, PathParameters } from '../../http/router.ts'
import type { Slots } from '../../http/slots.ts'
import { Operation, ResourceType } from '../../security/acls/acl.ts'
import type { Offers } from '../offers.ts'
import { refusalFor } from '../refusals.ts'
import type { RecordDecoder } from '../schemas/record-decoder.ts'
import type { SchemaName } from '../schemas/schema-cache.ts'
import { type SchemaEncoder, ValueMismatch } from '../schemas/schema-encoder.ts'
import { SubjectRights } from '../schemas/subject-rights.ts'
import { schemaIdOf } from '../schemas/wire-format.ts'
import type { RequestedTasks } from '../sql/requested-tasks.ts'
import type { Body } from './body.ts'
import type { Caller } from './console-login.ts'
import type { ToJson } from './decoding.ts'
import { promptly } from './outages.ts'
import type { QueryStores } from './query-stores.ts'
import type { Sampler } from './sampler.ts'

export interface ConsoleRequest extends Caller {
  /** It rejects if a record cannot be decoded for a temporary reason. */
  readonly decoder: RecordDecoder
  readonly encoder: SchemaEncoder
  readonly exportSlots: Slots
  readonly tasks: RequestedTasks
  readonly queryStores: QueryStores
  readonly sampler: Sampler
  /** What the other services of this node offer to the console, or undefined without a broker. */
  readonly offers: Offers | undefined
  /** Returns why the console's node is not ready. Undefined without a broker. */
  readonly whyNotReady: (() => readonly string[]) | undefined
  /** A view adds a sentence here for each part that it lacks. See `GAPS_HEADER`. */
  readonly gaps: string[]
  /** The same for rows that the visitor may not see. See `hidden-rows.ts`. */
  readonly hidden: string[]
  /** The address of the console's port. */
  readonly host: string
  /** Whether the console was started with `--write`. */
  readonly writes: boolean
  readonly http: HttpRequest
  /** A key for the visitor's user and address, by which limits are shared out. */
  readonly callerName: string
  /** `:name` in the path; empty if there is none. */
  readonly name: string
  readonly parameters: PathParameters
  readonly query: URLSearchParams
}

export interface ActionRequest extends ConsoleRequest {
  readonly body: Body
  /**
   * Adds fields to the log line. Call it once the visitor is authorized, and never with record
   * data.
   */
  note(fields: object): void
}

/** A response that is not JSON. */
export class Download {
  readonly response: HttpResponse

  constructor(response: HttpResponse) {
    this.response = response
  }
}

/** A route that changes nothing. `show` resolves to what is sent as JSON, or to a `Download`. */
export type View = readonly [
  path: string,
  show: (request: ConsoleRequest) => Promise<unknown>,
  /** POST is for a view that takes a body. The default is GET. */
  method?: 'POST',
]

/** A route that changes something. It needs write access, and is logged as `what`. */
export type Action = readonly [
  method: Exclude<Method, 'GET'>,
  path: string,
  what: string,
  act: (request: ActionRequest) => Promise<unknown>,
]

const MAX_NAME_LENGTH = 249
const VERBS = {
  READ: 'read',
  WRITE: 'write to',
  CREATE: 'create',
  DELETE: 'delete from',
  ALTER: 'alter',
  DESCRIBE: 'describe',
  ALTER_CONFIGS: 'configure',
} as const

/**
 * Throws `HttpError` unless the ACLs allow the operation. Topics with secrets can only be
 * described.
 */
export function authorize(
  user: EndUser,
  operation: keyof typeof VERBS,
  type: 'TOPIC' | 'GROUP',
  name: string,
): void {
  if (type === 'TOPIC' && operation !== 'DESCRIBE') refuseSecret(name)
  if (user.may(Operation[operation], ResourceType[type], name)) return
  throw new HttpError(403, `you may not ${VERBS[operation]} the ${type.toLowerCase()} ${name}`)
}

export function refuseInternal({ encoder }: ConsoleRequest, topic: string): void {
  refuseSecret(topic)
  if (isInternalTopic(topic)) throw new HttpError(403, `only brokers change the topic ${topic}`)
  const own = ownTopic(topic, encoder.schemasTopic)
  if (own === undefined) return
  const reason = `${topic} has the state of ${own.owner}, so the console does not change it`
  throw new HttpError(403, `${reason}; the command ottla can`)
}

/** Throws for a topic with secrets, which every visitor could read if there is no authorizer. */
function refuseSecret(topic: string): void {
  const own = ownTopic(topic)
  if (own?.secret === undefined) return
  const reason = `${topic} has the secrets of ${own.owner}, so the console neither reads nor changes it`
  throw new HttpError(403, `${reason}; use ${own.secret.tool}`)
}

export function quotaOf({ user, client }: Caller): Quota | undefined {
  return user.quota(client.settings.clientId)
}

export function overQuota({ throttleMs }: Quota, activity: string): HttpError {
  const seconds = String(Math.max(1, Math.ceil(throttleMs / 1_000)))
  const reason = `your quota for ${activity} is used up; try again in ${seconds} s`
  return new HttpError(429, reason, { 'retry-after': seconds })
}

/** Throws `HttpError` if the visitor has read too much. */
export function chargeReading(caller: Caller, bytes: number): void {
  const quota = quotaOf(caller)
  if (quota !== undefined && !quota.fetched(bytes)) throw overQuota(quota, 'reading')
}

/**
 * Decodes the records of a topic, if the visitor may see schemas. Rejects if the workers are busy
 * or the schemas have no leader: the filter of an export or a redrive would select other records if
 * some stayed undecoded.
 */
export function strictDecodingFor(request: ConsoleRequest, topic: string): ToJson {
  let maySee: Promise<boolean> | undefined
  const decoding = { topic, client: request.callerName, rights: subjectRights(request) }
  return async (bytes) => {
    try {
      maySee ??= request.maySeeSchemas()
      return (await maySee) ? await request.decoder.toJson(bytes, decoding) : undefined
    } catch (error) {
      // The visitor may not read this schema, or the console's own client may read none.
      if (refusalFor(error)?.status === 403) return undefined
      throw error
    }
  }
}

/** Like `strictDecodingFor`, but a failure leaves the bytes as they are, and is noted in `gaps`. */
export function decodingFor(request: ConsoleRequest, topic: string): ToJson {
  const { client, encoder, gaps } = request
  const toJson = strictDecodingFor(request, topic)
  let reading: Promise<unknown> | undefined
  let hasFailed = false
  return async (bytes) => {
    try {
      // Only the first look-up is timed, which shows whether the schemas can be read.
      reading ??= promptly(client, encoder.schemas.ofRecord(schemaIdOf(bytes) ?? 0, topic))
      await reading
      return await toJson(bytes)
    } catch (error) {
      const refusal = refusalFor(error)
      if (refusal === undefined) throw error
      if (!hasFailed) gaps.push(`Schemas were not applied to some records: ${refusal.message}.`)
      hasFailed = true
      return undefined
    }
  }
}

export function subjectRights({ user, encoder }: ConsoleRequest): SubjectRights {
  return new SubjectRights(user, encoder.schemasTopic)
}

/** Resolves to the rights for each subject. Rejects if the visitor may see none at all. */
export async function authorizeSchemas(request: ConsoleRequest): Promise<SubjectRights> {
  if (await request.maySeeSchemas()) return subjectRights(request)
  const topic = request.encoder.schemasTopic
  throw new HttpError(403, `you may not read the topic ${topic}, which has the schemas`)
}

/** Encodes JSON with a schema. Rejects with `HttpError` if it does not fit. */
export async function encodeWithSchema(
  request: ConsoleRequest,
  part: 'key' | 'value',
  name: SchemaName & { readonly subject: string },
  json: string,
  messageName?: string,
): Promise<Buffer> {
  const { encoder, callerName: client } = request
  const schema = await encoder.schemaOf(name, await authorizeSchemas(request))
  try {
    return Buffer.concat(await encoder.encode(schema, [json], { client, messageName }))
  } catch (error) {
    if (!(error instanceof ValueMismatch)) throw error
    throw new HttpError(422, `the ${part} does not fit ${name.subject}: ${error.message}`)
  }
}

/**
 * Awaits one of several sources of a view. A failure gives no rows, so that it hides no other
 * source. `failed` gets the reason, unless the visitor may not see that source.
 */
export async function partOfView<Row>(
  rows: Promise<readonly Row[]>,
  failed: (reason: string) => void,
): Promise<readonly Row[]> {
  try {
    return await rows
  } catch (error) {
    const refusal = refusalFor(error)
    if (refusal === undefined) throw error
    if (refusal.status !== 403) failed(refusal.message)
    return []
  }
}

/** Shortens a name for the log if it is longer than a topic's name may be. */
export function forLog(name: string): string | null {
  return name.length <= MAX_NAME_LENGTH ? name : loggable(name)
}

/** Parses a part of a path or a query. */
export function numberIn(text = ''): number {
  if (/^\d{1,15}$/.test(text)) return Number(text)
  throw new HttpError(400, `"${text}" is not a number`)
}

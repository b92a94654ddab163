import { once } from '../../base/once.ts'
import type { HttpRequest, HttpResponse } from '../../env/env.ts'
import { BodyRoom } from '../../http/body-room.ts'
import type { HttpError } from '../../http/http-error.ts'
import type { Handler } from '../../http/http-port.ts'
import { BodyMemory } from './api/body-memory.ts'
import { CBOR_TYPE, type Encoding, JSON_ENCODING } from './api/encoding.ts'
import { asKinesisError, KinesisError, unknownOperation } from './api/errors.ts'
import { shortenText } from './api/violations.ts'
import type { Gateway } from './gateway.ts'
import { type Authenticate, type Operation, type Operations, RawOutput } from './operation.ts'

const TARGET_PREFIX = 'Kinesis_20131202.'
const TYPES_OF_PORT: ReadonlyMap<number, string> = new Map([
  [403, 'AccessDeniedException'],
  [500, 'InternalFailure'],
  [503, 'ServiceUnavailable'],
])

/** Returns the handler of all requests. */
export function serve(
  gateway: Gateway,
  operations: Operations,
  authenticate: Authenticate,
): Handler {
  const { client, declared, counts } = gateway
  const { random, logger } = gateway.context.env
  const byName = new Map(Object.entries(operations))
  const bodies = new BodyMemory()
  const room = BodyRoom.of(gateway.context.config.memory, client.world.clock)
  const nextRequestId = requestIds(random.bytes(10))

  const run = async (request: HttpRequest, operation: Operation, encoding: Encoding) => {
    const { user, region, body } = await authenticate(request, () => bodies.read(request, room))
    const creating = declared.created(client.settings.timeoutMs)
    if (creating !== undefined && !(await creating)) {
      const message = 'The streams in the configuration wait for the cluster.'
      throw new KinesisError('ServiceUnavailable', message, 503)
    }
    const input = body.length === 0 ? {} : encoding.decode(body)
    const output = await operation(input, { gateway, user, region, encoding, request })
    return output instanceof RawOutput ? output.response : encoded(encoding, output)
  }
  const unexpected = (error: unknown) => {
    logger.error({ err: error }, 'the Kinesis gateway failed')
    return new KinesisError('InternalFailure', 'the Kinesis gateway failed; its log says why', 500)
  }

  return async (request) => {
    const target = request.header('x-amz-target') ?? ''
    const name = target.startsWith(TARGET_PREFIX) ? target.slice(TARGET_PREFIX.length) : ''
    const operation = byName.get(name)
    const encoding = await encodingOf(request.header('content-type'))
    let response: HttpResponse
    try {
      if (operation === undefined) throw unknownTarget(target)
      if (encoding === undefined) throw unknownContentType()
      response = await run(request, operation, encoding)
      counts.request(name)
    } catch (error) {
      const refusal = asKinesisError(error) ?? unexpected(error)
      counts.request(operation === undefined ? 'unknown' : name, refusal.type)
      response = errorResponse(refusal, encoding)
    }
    return { ...response, headers: { 'x-amzn-requestid': nextRequestId(), ...response.headers } }
  }
}

function encoded(encoding: Encoding, members: object): HttpResponse {
  const headers = { 'content-type': encoding.contentType }
  return {
    status: 200,
    headers,
    body: Object.keys(members).length === 0 ? '' : encoding.encode(members),
  }
}

/** Encodes an error. An error of the HTTP port itself gets a Kinesis type, and keeps its status. */
export function errorResponse(error: HttpError, encoding = JSON_ENCODING): HttpResponse {
  const { status, message } = error
  const ofPort = TYPES_OF_PORT.get(status) ?? 'UnknownOperationException'
  const type = error instanceof KinesisError ? error.type : ofPort
  const headers = { 'content-type': encoding.contentType, 'x-amzn-errortype': type }
  // AWS capitalizes the member for this one error.
  const member = type === 'SerializationException' ? 'Message' : 'message'
  return { status, headers, body: encoding.encode({ __type: type, [member]: message }) }
}

function unknownTarget(target: string): HttpError {
  return unknownOperation(
    target === ''
      ? `The header X-Amz-Target must name an operation, such as ${TARGET_PREFIX}ListStreams.`
      : `${shortenText(target)} is not an operation of Kinesis Data Streams.`,
  )
}

function unknownContentType(): HttpError {
  const message = `The content type must be ${JSON_ENCODING.contentType} or ${CBOR_TYPE}.`
  return new KinesisError('UnknownOperationException', message, 404)
}

/** Returns a generator of request ids, which look like UUIDs and end with a counter. */
function requestIds(seed: Buffer): () => string {
  const prefix = seed.toString('hex').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
  let counter = 0
  return () => prefix + String(++counter).padStart(12, '0')
}

const loadCbor = once(async () => (await import('./api/cbor.ts')).CBOR_ENCODING)

/** Returns the encoding of a content type, or undefined if Kinesis does not support it. */
function encodingOf(contentType = ''): Encoding | Promise<Encoding> | undefined {
  if (contentType === JSON_ENCODING.contentType) return JSON_ENCODING
  const type = contentType.split(';')[0]?.trim().toLowerCase()
  if (type === CBOR_TYPE) return loadCbor()
  return type === JSON_ENCODING.contentType ? JSON_ENCODING : undefined
}

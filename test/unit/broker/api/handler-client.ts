import {
  ApiKey,
  type ApiName,
  type ClientCodec,
  clientCodecs,
  type RequestDrafts,
  type Requests,
  type ResponseDrafts,
  type Responses,
  serverCodecs,
  Writer,
} from '#protocol'
import type {
  Caller,
  Handler,
  HandlerResult,
  RequestContext,
} from '../../../../src/broker/api/request-context.ts'
import { ANONYMOUS } from '../../../../src/security/principal.ts'

export const advertised = { host: 'broker.example', port: 9092 }

/** A client that is not authenticated, and whose connection stays open. */
export const anonymousCaller: Caller = {
  connectionId: 1,
  sendsFiles: false,
  remoteAddress: '127.0.0.1',
  listenerName: 'PLAINTEXT',
  principal: ANONYMOUS,
  sasl: undefined,
  closeBehindResponse: () => {},
  advertised,
  closed: false,
  onClose: () => () => {},
}

/**
 * Sends requests of any version through codec and handler. Returns what a client of that version
 * reads from the frame into which `receive` puts the response.
 */
export function client<Name extends ApiName>(name: Name, handle: Handler<Name>) {
  return async (
    context: RequestContext,
    draft: RequestDrafts[Name],
    receive = (response: Buffer) => response,
  ): Promise<Responses[Name]> => {
    const { readResponse }: ClientCodec<Name> = clientCodecs[name]
    const bytes = requestBody(name, context.apiVersion, draft)
    const [response, start, end] = await answered(name, handle, context, bytes)
    return readResponse(receive(response), start, end, context.apiVersion)
  }
}

/** Returns the encoded answer to an encoded request. */
export async function answered<Name extends ApiName>(
  name: Name,
  handle: Handler<Name>,
  context: RequestContext,
  bytes: Buffer,
): Promise<[bytes: Buffer, start: number, end: number]> {
  const reply: HandlerResult<Name> = await handle(context, decoded(name, bytes, context.apiVersion))
  if (typeof reply === 'symbol') throw new Error(`no answer but ${String(reply)}`)
  const response: ResponseDrafts[ApiName] = reply
  const { writeResponse } = serverCodecs.get(ApiKey[name])!
  const out = written((writer) => writeResponse(writer, response, context.apiVersion))
  return [out, 0, out.length]
}

/** Returns the request as the handler gets it from the server. */
export function received<Name extends ApiName>(
  name: Name,
  version: number,
  draft: RequestDrafts[Name],
): Requests[Name] {
  return decoded(name, requestBody(name, version, draft), version)
}

/** Returns the encoded request, without a header. */
export function requestBody<Name extends ApiName>(
  name: Name,
  version: number,
  draft: RequestDrafts[Name],
): Buffer {
  const { writeRequest }: ClientCodec<Name> = clientCodecs[name]
  return written((writer) => writeRequest(writer, draft, version))
}

function decoded<Name extends ApiName>(name: Name, bytes: Buffer, version: number): Requests[Name] {
  const { readRequest } = serverCodecs.get(ApiKey[name])!
  // The codec found under the key of `Name` belongs to `Name`.
  return readRequest(bytes, 0, bytes.length, version) as Requests[Name]
}

function written(write: (writer: Writer) => void): Buffer {
  const writer = new Writer()
  write(writer)
  return Buffer.concat(writer.finish())
}

/** Returns all versions of a range, for `it.each`. */
export function versions(lowest: number, highest: number): number[] {
  return Array.from({ length: highest - lowest + 1 }, (_, index) => lowest + index)
}

import {
  type ApiName,
  type KafkaError,
  type Requests,
  type ResponseDrafts,
  type ServerCodec,
  serverCodecs,
  type Writer,
} from '#protocol'
import { assert } from '../../base/assert.ts'
import type { ReleaseFacts } from '../../config/like/facts.ts'
import { type ApiRow, type ApiTable, type Forwarding, servedFrom } from '../api/api-row.ts'
import { offeredVersions, type Versions } from '../api/release.ts'
import type { HandlerResult, RequestContext } from '../api/request-context.ts'

/** One API as connections use it: its table row and codec, with defaults filled in. */
export interface ApiEntry {
  readonly apiKey: number
  readonly name: ApiName
  readonly lowestVersion: number
  readonly highestVersion: number
  readonly servedFrom: number
  /** The versions for clients, which `ottla.like` narrows. Undefined if it leaves none. */
  readonly offered: Versions | undefined
  readonly flexibleSince: number
  readonly nodesOnly: boolean
  readonly forwarding: Forwarding<ApiName> | undefined
  readonly pipelined: ApiRow<ApiName>['pipelined']
  readonly borrowsUpToBytes: number
  readonly outlivesFrame: boolean
  readonly heldPerByte: number
  readonly bursty: boolean
  readonly repeatsResponses: boolean
  readonly admit: ApiRow<ApiName>['admit']
  readonly onUnserved: ((context: RequestContext) => void) | undefined
  // Methods rather than properties, so that an entry of one API is assignable to this type. An
  // entry only ever handles requests that its own codec has read.
  readRequest(bytes: Buffer, start: number, end: number, version: number): Requests[ApiName]
  handle(
    context: RequestContext,
    request: Requests[ApiName],
  ): HandlerResult<ApiName> | Promise<HandlerResult<ApiName>>
  writeResponse(writer: Writer, response: ResponseDrafts[ApiName], version: number): void
  errorResponse(request: Requests[ApiName], error: KafkaError): ResponseDrafts[ApiName]
}

/** Returns the entries indexed by API key; undefined for keys that this broker does not serve. */
export function apiEntries(
  apis: ApiTable,
  oldClients: boolean,
  release?: ReleaseFacts,
): readonly (ApiEntry | undefined)[] {
  const entries: (ApiEntry | undefined)[] = []
  for (const codec of serverCodecs.values()) {
    const entry = entryOf(codec, apis, oldClients, release)
    if (entry === undefined) continue
    while (entries.length <= codec.apiKey) entries.push(undefined)
    entries[codec.apiKey] = entry
  }
  return entries
}

function entryOf(
  codec: ServerCodec,
  apis: ApiTable,
  oldClients: boolean,
  release: ReleaseFacts | undefined,
): ApiEntry | undefined {
  const row = apis[codec.name]
  if (row === undefined) return undefined
  const [lowestVersion, highestVersion] = row.versions
  const lowestServed = servedFrom(row, oldClients)
  assert(
    lowestVersion <= lowestServed && lowestServed <= highestVersion,
    `the versions of ${codec.name} are out of order`,
  )
  assert(
    row.forwarding === undefined || row.borrowsUpToBytes === undefined,
    `the body of ${codec.name} is needed until it is forwarded`,
  )
  return {
    apiKey: codec.apiKey,
    name: codec.name,
    lowestVersion,
    highestVersion,
    servedFrom: lowestServed,
    offered: offeredVersions(release, codec.name, row),
    flexibleSince: codec.flexibleSince,
    nodesOnly: row.nodesOnly ?? false,
    forwarding: row.forwarding,
    pipelined: row.pipelined,
    borrowsUpToBytes: row.borrowsUpToBytes ?? 0,
    outlivesFrame: row.outlivesFrame ?? false,
    heldPerByte: row.heldPerByte ?? 1,
    bursty: row.bursty ?? false,
    repeatsResponses: row.repeatsResponses ?? false,
    admit: row.admit,
    onUnserved: row.onUnserved,
    readRequest: (bytes, start, end, version) => codec.readRequest(bytes, start, end, version),
    handle: row.handle,
    writeResponse: (writer, response, version) => codec.writeResponse(writer, response, version),
    errorResponse: (request, error) => codec.errorResponse(request, error),
  }
}

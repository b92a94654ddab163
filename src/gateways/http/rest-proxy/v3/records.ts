import type { Published, RecordToPublish } from '../../../../client/publisher.ts'
import { type HttpResponse, NetworkError } from '../../../../env/env.ts'
import { dateAt } from '../../../../env/node/date-at.ts'
import { TimeBudget } from '../../../../env/time-budget.ts'
import { HttpError } from '../../../../http/http-error.ts'
import { whenLoginEnds } from '../../../../http/listener-security.ts'
import { response } from '../../../../http/responses.ts'
import { CodedError, errorBody } from '../../errors.ts'
import { checkMayPublish, publish, refusalOf } from '../../publish.ts'
import { Fields } from '../fields.ts'
import { headersIn } from '../formats.ts'
import { asV3Error } from './errors.ts'
import { JsonStream, type Piece } from './json-stream.ts'
import { type Data, DataReader } from './record-data.ts'
import type { ClusterCall } from './resources.ts'

const FIELDS = ['partition_id', 'headers', 'key', 'value', 'timestamp']
/** The most records that are stored together. */
export const MAX_RECORDS = 1_000
/** While incomplete records take this much memory, only small ones are accepted. */
const MAX_HELD_BYTES = 128 * 1024 * 1024
const SMALL_BYTES = 64 * 1024

interface Prepared {
  readonly record: RecordToPublish & { readonly timestampMs: number }
  readonly key: Data
  readonly value: Data
}

/** Reads streams of concatenated records, and reports on each record as soon as it is stored. */
export class RecordStreams {
  /** The size of the incomplete records of all streams. */
  #heldBytes = 0

  answer(call: ClusterCall): HttpResponse {
    const { request, user, path } = call
    checkMayPublish(user, path['topic'] ?? '')
    if (!request.header('transfer-encoding') && !Number(request.header('content-length'))) {
      throw new CodedError(42206, 'the request has no record')
    }
    return { receivesStream: true, ...response(200, 'application/json', this.#reports(call)) }
  }

  /** Yields the reports. It reads more only after reporting all so far, which bounds the memory. */
  async *#reports(call: ClusterCall): AsyncGenerator<string> {
    const stream = new JsonStream(call.gateway.context.config.get('ottla.http.max.body.bytes'))
    try {
      for await (const chunk of chunksOf(call)) {
        const pieces = this.#cut(stream, chunk)
        for (let at = 0; at < pieces.length; at += MAX_RECORDS) {
          yield await reported(call, pieces.slice(at, at + MAX_RECORDS))
        }
        if (stream.isBroken) return
      }
      for (const piece of stream.end()) yield await reported(call, [piece])
    } catch (error) {
      if (error instanceof HttpError) yield await reported(call, [error])
      // A `NetworkError` means that the client has left.
      else if (!(error instanceof NetworkError)) throw error
    } finally {
      this.#heldBytes -= stream.heldBytes
    }
  }

  #cut(stream: JsonStream, chunk: Buffer): readonly Piece[] {
    const ofOthers = this.#heldBytes - stream.heldBytes
    const pieces = stream.push(chunk)
    if (ofOthers > MAX_HELD_BYTES && stream.heldBytes > SMALL_BYTES) {
      stream.drop(new HttpError(503, 'too many large records are arriving; try again later'))
    }
    this.#heldBytes = ofOthers + stream.heldBytes
    return pieces
  }
}

/** Yields the body as it arrives. Throws `HttpError` when the login ends, even while idle. */
async function* chunksOf({ user, request }: ClusterCall): AsyncGenerator<Buffer> {
  const chunks = request.body[Symbol.asyncIterator]()
  let ending: HttpError | undefined
  let interrupt: (error: HttpError) => void = () => {}
  whenLoginEnds(user, request, (error) => {
    ending = error
    interrupt(error)
  })
  while (ending === undefined) {
    const { done, value } = await new Promise<IteratorResult<Buffer>>((resolve, reject) => {
      interrupt = reject
      chunks.next().then(resolve, reject)
    })
    if (done) return
    yield value
  }
  throw ending
}

/** Stores the pieces, and resolves to one line of report for each. */
async function reported(call: ClusterCall, pieces: readonly Piece[]): Promise<string> {
  const budget = new TimeBudget(call.gateway.client.world.clock)
  const refused = (error: unknown) => refusal(call, error)
  const given: (Fields | HttpError)[] = []
  for (const piece of pieces) {
    given.push(
      piece instanceof HttpError ? piece : await Fields.of(call, piece, 400).catch(refused),
    )
    if (budget.isOver()) await budget.pause()
  }
  return (await storeRecords(call, given)).map((report) => `${JSON.stringify(report)}\r\n`).join('')
}

/** Stores the records that are well-formed, and resolves to a report for each. */
export async function storeRecords(
  call: ClusterCall,
  given: readonly (Fields | HttpError)[],
  otherFields: readonly string[] = [],
): Promise<{ readonly error_code: number }[]> {
  const reader = new DataReader(call)
  const budget = new TimeBudget(call.gateway.client.world.clock)
  const names = [...otherFields, ...FIELDS]
  const prepare = async (fields: Fields) => prepared(call, reader, fields.only(names))
  const refused = (error: unknown) => refusal(call, error)
  const preparing: (Promise<Prepared | HttpError> | HttpError)[] = []
  for (const fields of given) {
    // This is not awaited, so that the records of one schema are encoded together.
    preparing.push(fields instanceof HttpError ? fields : prepare(fields).catch(refused))
    if (budget.isOver(true)) await budget.pause()
  }
  const all = await Promise.all(preparing)
  const records = all.flatMap((each) => (each instanceof HttpError ? [] : each.record))
  const outcomes = (await published(call, records)).values()
  return all.map((each) =>
    each instanceof HttpError ? errorBody(each) : reportOf(call, each, outcomes.next().value),
  )
}

async function prepared(call: ClusterCall, reader: DataReader, fields: Fields): Promise<Prepared> {
  const partition = fields.integer('partition_id')
  const headers = headersIn(fields, 'name')
  const timestampMs = fields.timeMs('timestamp') ?? call.gateway.context.env.clock.now()
  const [key, value] = await Promise.all([reader.read(fields, 'key'), reader.read(fields, 'value')])
  const record = { key: key.bytes, value: value.bytes, partition, headers, timestampMs }
  return { record, key, value }
}

async function published(call: ClusterCall, records: readonly RecordToPublish[]) {
  if (records.length === 0) return []
  const { gateway, user, path } = call
  return publish(gateway, user, path['topic'] ?? '', records).catch((error: unknown) => {
    const failure = refusal(call, error)
    return records.map((): Published => failure)
  })
}

function reportOf(call: ClusterCall, { record, key, value }: Prepared, outcome?: Published) {
  if (outcome === undefined) throw new RangeError('a record has no outcome')
  if (outcome instanceof Error) return errorBody(refusalOf(outcome))
  return {
    error_code: 200,
    cluster_id: call.clusterId,
    topic_name: outcome.topic,
    partition_id: outcome.partition,
    offset: outcome.offset,
    timestamp: dateAt(record.timestampMs).toISOString(),
    key: key.report,
    value: value.report,
  }
}

/** Converts any error for a report. The status is sent already, so even a bug becomes one. */
function refusal({ gateway }: ClusterCall, error: unknown): HttpError {
  const known = asV3Error(error)
  if (known instanceof HttpError) return known
  gateway.context.env.logger.error({ err: error }, 'the REST Proxy failed')
  return new HttpError(500, 'the REST Proxy failed; its log says why')
}

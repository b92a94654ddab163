import { isUtf8 } from 'node:buffer'
import { recordToJson } from '../../client/record-json.ts'
import { schemaIdOf } from '../schemas/wire-format.ts'
import { CONTROL, decodersIn } from './decoders.ts'
import { decodeRecords, exportedTexts } from './decoding.ts'
import type { CopyData, WholeField } from './record-data.ts'
import { recordIn } from './records.ts'
import { type ConsoleRequest, strictDecodingFor, subjectRights } from './request.ts'

/** Returns the record that the path names, with all its bytes. */
export async function copyData(request: ConsoleRequest): Promise<CopyData> {
  const record = await recordIn(request)
  const [key, value] = [await decoded(request, record.key), await decoded(request, record.value)]
  const decoders = decodersIn(request.query)
  const [shown] = await decodeRecords([record], decoders, strictDecodingFor(request, request.name))
  return {
    json: recordToJson(record, shown && exportedTexts(shown, decoders)),
    key: key ?? plain(record.key),
    value: value ?? plain(record.value),
    headers: record.headers.map((each) => ({ name: each.key, value: plain(each.value) })),
  }
}

function plain(bytes: Buffer | null): WholeField | null {
  if (bytes === null) return null
  const [base64, text] = [bytes.toString('base64'), bytes.toString()]
  return isUtf8(bytes) && !CONTROL.test(text) ? { base64, text } : { base64 }
}

/** Resolves to undefined unless the bytes have a schema that the visitor may see. */
async function decoded(
  request: ConsoleRequest,
  bytes: Buffer | null,
): Promise<WholeField | undefined> {
  const { encoder, name: topic, callerName } = request
  const id = bytes === null ? undefined : schemaIdOf(bytes)
  if (bytes === null || id === undefined) return undefined
  const text = await strictDecodingFor(request, topic)(bytes)
  const stored = text === undefined ? undefined : await encoder.schemas.ofRecord(id, topic)
  if (text === undefined || stored === undefined) return undefined
  const { subject, version, schemaType } = encoder.schemas.readable(stored, subjectRights(request))
  const roundTrip = await encoder.roundTrip(stored, bytes, text, callerName)
  const schema = { id, subject, version, schemaType, ...roundTrip }
  return { base64: bytes.toString('base64'), text, schema }
}

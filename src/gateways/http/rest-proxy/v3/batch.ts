import type { HttpResponse } from '../../../../env/env.ts'
import { jsonResponse } from '../../../../http/responses.ts'
import { inUtf8 } from '../../media-type.ts'
import { checkMayPublish } from '../../publish.ts'
import { Fields } from '../fields.ts'
import { MAX_RECORDS, storeRecords } from './records.ts'
import type { ClusterCall } from './resources.ts'

const MAX_ID_LENGTH = 80

/** Stores a list of records with ids, and reports on all of them in one response. */
export function produceBatch(call: ClusterCall): Promise<HttpResponse> {
  const { gateway, request, user, path } = call
  checkMayPublish(user, path['topic'] ?? '')
  return gateway.bodies.with(request, user, async (bytes) => {
    const body = (await Fields.of(call, inUtf8(bytes), 400)).only(['entries'])
    const entries = [...body.objects('entries', MAX_RECORDS)]
    if (entries.length === 0) body.refuse('entries', 'must be a list of at least one record')
    const ids = idsOf(entries)
    const reports = (await storeRecords(call, entries, ['id'])).map((report, at) => ({
      id: ids[at],
      ...report,
    }))
    return jsonResponse(207, {
      successes: reports.flatMap(({ error_code: code, ...rest }) => (code === 200 ? rest : [])),
      failures: reports.filter(({ error_code: code }) => code !== 200),
    })
  })
}

function idsOf(entries: readonly Fields[]): string[] {
  const ids = new Set<string>()
  for (const entry of entries) {
    const id = entry.text('id') || entry.missing('id')
    if (id.length > MAX_ID_LENGTH) entry.refuse('id', `has more than ${MAX_ID_LENGTH} characters`)
    if (ids.has(id)) entry.refuse('id', 'is that of an earlier entry')
    ids.add(id)
  }
  return [...ids]
}

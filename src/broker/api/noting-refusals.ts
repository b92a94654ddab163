// Finds the errors in responses that `ottla.like` has caused.
import { type ApiName, errorName } from '#protocol'
import { DROPPED } from '../../config/like/departures.ts'
import type { Release } from '../../config/like/releases.ts'
import { type ApiRow, type ApiTable, withRows } from './api-row.ts'
import { cut } from './like-refusals.ts'
import { CAUSES, type Cause, CLOSED } from './refusal-causes.ts'
import { CLOSE_CONNECTION, type RequestContext } from './request-context.ts'
import { onResponse } from './responses.ts'
import { isOwnRequest } from './services-of-nodes.ts'

/** The fields of requests and responses that say what an error is about. */
const SUBJECTS = Object.entries({
  groupId: 'group',
  transactionalId: 'transactional id',
  key: 'key',
  name: 'topic',
  topic: 'topic',
  resourceName: 'resource',
  user: 'user',
})

/** Wraps the APIs so that the errors which the release causes are noted. No response changes. */
export function notingRefusals(apis: ApiTable, release: Release): ApiTable {
  return withRows(apis, (name, row) => (row.nodesOnly ? row : notingRow(name, row, release)))
}

function notingRow<Name extends ApiName>(
  api: Name,
  row: ApiRow<Name>,
  release: Release,
): ApiRow<Name> {
  const dropped: { readonly [Name in Cause]?: readonly Release[] } = DROPPED
  const ofModules = CAUSES.filter(
    ([cause, , , apis]) => apis?.test(api) && dropped[cause]?.includes(release) !== false,
  )
  const handle: typeof row.handle = (context, request) => {
    if (isOwnRequest(context)) return row.handle(context, request)
    const met = new Set<Cause>()
    context.likeCauses = met
    // The request is not kept, since a handler may wait for minutes.
    const subjects = subjectsIn(context, request)
    return onResponse(row.handle(context, request), (response) => {
      const rows = [...ofModules, ...CAUSES.filter(([cause]) => met.has(cause))]
      const note = (error: string, about: readonly string[], topic?: unknown) => {
        const [cause] =
          rows.find(([, is]) => (is instanceof RegExp ? is.test(error) : is === nameIn(error))) ??
          []
        if (cause === undefined) return
        const request = about.length === 0 ? api : `${api} for ${[...new Set(about)].join(', ')}`
        const remedy = cause === 'metadata waits' ? `; add --topic ${topic}` : ''
        const what = `${request} got ${cut(error)}${remedy}`
        context.broker.likeRefusals?.note(cause, context.clientId, what)
      }
      const visit = (part: object, path: readonly object[]): void => {
        const { errorCode, partitionErrorCode, errorMessage, name } = Object(part)
        const code = errorCode || partitionErrorCode
        if (code) {
          const error = errorMessage ? `${errorName(code)}: ${errorMessage}` : errorName(code)
          const about = [...path, part].flatMap((each) => subjectsIn(context, each))
          note(error, [...subjects, ...about], name)
        }
        for (const [field, list] of Object.entries(part)) {
          if (field === 'records' || !Array.isArray(list)) continue
          const below = [...path, part]
          for (const each of list) if (typeof each === 'object' && each) visit(each, below)
        }
      }
      if (response === CLOSE_CONNECTION) note(CLOSED, subjects)
      else if (typeof response === 'object' && rows.length > 0) visit(response, [])
      return response
    })
  }
  return { ...row, handle }
}

function subjectsIn({ broker }: RequestContext, part: object): string[] {
  const fields = Object(part)
  const { topicsById } = broker.metadata.current
  const topic = fields.topic || (fields.topicId && topicsById.get(fields.topicId)?.name)
  return SUBJECTS.flatMap(([field, label]) => {
    const value: unknown = field === 'topic' ? topic : fields[field]
    return typeof value === 'string' && value !== '' ? [`${label} ${cut(value)}`] : []
  })
}

/** Returns the name of an error without its message. */
function nameIn(error: string): string | undefined {
  return error.split(':', 1)[0]
}

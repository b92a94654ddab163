import { isObject, type Json, type JsonObject } from '../../base/json/json.ts'
import { withoutSecretOptions } from '../../base/secrets.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { Operation, ResourceType } from '../../security/acls/acl.ts'
import { printPrincipal } from '../../security/principal.ts'
import { mayChangeAll } from '../jobs/access.ts'
import type { JobDescription } from '../jobs/description.ts'
import { noticesMetric } from '../notices/metric.ts'
import type { Metric } from '../service.ts'
import type { Counts, QueryData } from './data.ts'
import { queryNotices } from './query-notices.ts'

export const QUERIES = { noun: 'query', plural: 'queries' } as const

const COUNTS: Readonly<Record<keyof Counts, string>> = {
  read: 'Records that a continuous query has read.',
  written: 'Records that it has written as results.',
  late: 'Records that came after their windows were closed.',
  unreadable: 'Records that do not fit their table.',
}

export function sqlOf(definition: JsonObject): string {
  return typeof definition['sql'] === 'string' ? definition['sql'] : ''
}

export function queryData(description: JobDescription): QueryData {
  const { name, state, node, pid, progress, definition, editors: _, ...more } = description
  const current = state === 'running' ? progress : {}
  const problem = textIn(current['problem'])
  const { counts } = progress
  const count = (name: keyof Counts) => (isObject(counts) && numberIn(counts[name])) || 0
  return {
    name,
    // Only other kinds of jobs fail for good.
    state: state === 'failed' ? 'retrying' : state,
    node,
    pid,
    watermark: numberIn(progress['watermark']),
    heldBy: textIn(current['heldBy']),
    // A query that is held up does not see its inputs grow.
    lag: problem === null ? numberIn(current['lag']) : null,
    counts: {
      read: count('read'),
      written: count('written'),
      late: count('late'),
      unreadable: count('unreadable'),
    },
    stateBytes: numberIn(current['stateBytes']),
    problem,
    warning: textIn(progress['warning']),
    lastUnreadable: textIn(progress['lastUnreadable']),
    notices: queryNotices(description),
    ...more,
    sql: sqlOf(definition),
  }
}

/** Describes a query for a user. Errors may quote records, so only their readers see them. */
export function queryDataFor(user: EndUser, description: JobDescription): QueryData {
  const data = queryData(description)
  const { owner, reads, lastError, sql } = data
  const isOwner = owner === printPrincipal(user.principal)
  const query = isOwner || mayChangeAll(user) ? data : { ...data, sql: withoutSecretOptions(sql) }
  const mayRead = (topic: string) => user.may(Operation.READ, ResourceType.TOPIC, topic)
  if (isOwner || reads.every(mayRead)) return query
  const message = 'it is shown only to those who may read the topics of the query'
  const hidden = { lastError: lastError && { ...lastError, message } }
  const notices = queryNotices({ ...description, ...hidden })
  return { ...query, ...hidden, lastUnreadable: null, notices }
}

/** Every node reports the unassigned queries, so they have no figure that a sum would repeat. */
export function metricsOf(own: readonly QueryData[], unassigned: readonly QueryData[]): Metric[] {
  const metric = (name: string, help: string, of: (query: QueryData) => number | null) => ({
    name: `ottla_query_${name}`,
    type: name.endsWith('_total') ? ('counter' as const) : ('gauge' as const),
    help,
    samples: (name === 'running' ? [...own, ...unassigned] : own).flatMap((query) => {
      const value = of(query)
      return value === null ? [] : [{ value, labels: { query: query.name } }]
    }),
  })
  const ofCount = (name: keyof Counts) =>
    metric(`${name}_records_total`, COUNTS[name], ({ counts }) => counts[name])
  return [
    metric('running', '1 if it runs, 0 if it should but does not.', ({ state }) =>
      state === 'stopped' || state === 'finished' ? null : Number(state === 'running'),
    ),
    metric('held_up', '1 while it runs, but cannot read or write.', ({ state, problem }) =>
      state === 'running' ? Number(problem !== null) : null,
    ),
    metric('watermark_seconds', 'Its event time, since 1970.', ({ watermark }) =>
      watermark === null ? null : watermark / 1_000,
    ),
    metric('lag_records', 'Records that it has not read yet.', ({ lag }) => lag),
    ...(['read', 'written', 'late', 'unreadable'] as const).map(ofCount),
    metric('state_bytes', 'Its open windows and joined tables.', ({ stateBytes }) => stateBytes),
    metric('restarts_total', 'Failures of its worker.', ({ restarts }) => restarts),
    noticesMetric('query', [...own, ...unassigned]),
  ]
}

function numberIn(json: Json | undefined): number | null {
  return typeof json === 'number' ? json : null
}

function textIn(json: Json | undefined): string | null {
  return typeof json === 'string' ? json : null
}

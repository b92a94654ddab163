import { openHttpPort } from '../../http/http-port.ts'
import { allowedBy } from '../../http/origin-guard.ts'
import { Jobs } from '../jobs/jobs.ts'
import type { StartService } from '../service.ts'
import { sqlApi } from './http-api.ts'
import { sqlOffer } from './offer.ts'
import { metricsOf, queryData } from './query-data.ts'
import { queryKind } from './query-kind.ts'
import { RequestedTasks } from './requested-tasks.ts'
import { whyNoSql } from './requests.ts'

/** Answers SQL over HTTP, and keeps the continuous queries of the cluster running. */
export const start: StartService = async (context) => {
  const { env, config, security } = context
  const client = context.client('ottla-sql')
  const tasks = new RequestedTasks(context)
  const limitOf = (key: 'ottla.sql.max.queries' | 'ottla.sql.max.queries.per.user') => ({
    key,
    max: config.get(key),
  })
  const queries = new Jobs(context, queryKind(context, client), {
    all: limitOf('ottla.sql.max.queries'),
    ofUser: limitOf('ottla.sql.max.queries.per.user'),
  })
  const closeParts = async () => void (await Promise.all([tasks.close(), queries.close()]))
  const api = sqlApi({ client, security, tasks, queries, logger: env.logger })
  const place = { host: security.host, port: config.get('ottla.sql.port') ?? 0 }
  const { url, close } = await security
    .open((tls) => openHttpPort(env, api, { allowed: allowedBy(config), tls, ...place }))
    .catch(async (error: unknown) => {
      await closeParts()
      throw error
    })
  const reason = whyNoSql()
  if (reason !== undefined) env.logger.warn({ reason }, 'this node can run no SQL')
  return {
    url,
    offers: { sql: sqlOffer({ tasks, queries }, client, security.host) },
    restored: () => queries.restored(),
    limits: () => queries.limits(),
    metrics: () => metricsOf(queries.own.map(queryData), queries.unassigned.map(queryData)),
    close: () => close().finally(closeParts),
  }
}

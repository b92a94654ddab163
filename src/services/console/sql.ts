import { withoutSecretOptions } from '../../base/secrets.ts'
import { maySee } from '../jobs/access.ts'
import { descriptionOf } from '../jobs/description.ts'
import type { QueryData } from '../sql/data.ts'
import { QUERIES, queryDataFor } from '../sql/query-data.ts'
import { sqlRefusalFor, whyNoSql } from '../sql/requests.ts'
import type { SqlData } from './data.ts'
import { promptly } from './outages.ts'
import { type ConsoleRequest, Download } from './request.ts'

export async function sqlData(): Promise<SqlData> {
  const whyNot = whyNoSql()
  return whyNot === undefined ? {} : { whyNot }
}

/** Runs a query as `POST /sql` of the SQL service does. */
export async function runSql({ tasks, http, user, client }: ConsoleRequest): Promise<Download> {
  try {
    return new Download(await tasks.answer({ request: http, user, client }))
  } catch (error) {
    throw sqlRefusalFor(error) ?? error
  }
}

export async function queriesData(request: ConsoleRequest): Promise<QueryData[]> {
  const { client, user } = request
  const store = request.queryStores.of(client, QUERIES)
  await promptly(client, store.catchUp())
  const nowMs = client.world.clock.now()
  return store.listed
    .filter((job) => maySee(user, job))
    .map((job) => queryDataFor(user, descriptionOf(job, store.statusOf(job), nowMs)))
    .map((query) => ({ ...query, sql: withoutSecretOptions(query.sql) }))
}

import { HIDDEN, withoutSecretOptions, withSecretOptionsOf } from '../../base/secrets.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { HttpError } from '../../http/http-error.ts'
import type { Offers, Order } from '../offers.ts'
import { requireBasis } from '../stale-edits.ts'
import type { QueryOutcome } from './data.ts'
import { createQuery, type QueryParts, replaceQuery } from './query-changes.ts'
import { queryData, sqlOf } from './query-data.ts'
import { sqlRefusalFor } from './requests.ts'

type SqlOffer = NonNullable<Offers['sql']>

/** Lets the console change continuous queries. It shows their scripts with secrets hidden. */
export function sqlOffer(parts: QueryParts, client: KafkaClient, host: string): SqlOffer {
  const { queries } = parts
  const change = async (...[verb, order]: Parameters<SqlOffer['change']>) => {
    const { user, name, http: request } = order
    const caller = { user, request, client }
    if (verb === 'delete') return queries.delete(user, name)
    if (verb === 'stop' || verb === 'start') {
      const { state } = queryData(await queries[verb](user, name))
      return { state, isChanged: true } satisfies QueryOutcome
    }
    const { job, isNew, isReplaced } =
      verb === 'create'
        ? await createQuery(parts, caller, { name, text: scriptIn(order), ifTaken: HOW_TO_EDIT })
        : await replace(parts, caller, order)
    return { state: queryData(job).state, isChanged: isNew || isReplaced } satisfies QueryOutcome
  }
  return {
    host,
    change: (verb, order) =>
      change(verb, order).catch((error: unknown) => {
        throw sqlRefusalFor(error) ?? error
      }),
  }
}

const HOW_TO_EDIT = 'To keep its state, use “Edit the script” on its page'

async function replace(
  parts: QueryParts,
  caller: Parameters<typeof replaceQuery>[1],
  order: Order,
) {
  const { user, name, basis } = order
  const stored = sqlOf((await parts.queries.describe(user, name)).definition)
  const requireShown = (present: string) =>
    requireBasis(basis, withoutSecretOptions(present), `the script of ${name}`)
  return replaceQuery(parts, caller, name, scriptIn(order, stored), requireShown)
}

/** Returns the script of an order, with the secrets of the `stored` one in their places. */
function scriptIn({ json: { sql } }: Order, stored = ''): string {
  if (typeof sql !== 'string' || sql.trim() === '') throw new HttpError(400, 'the script is empty')
  return withSecretOptionsOf(stored, sql, (key) => {
    throw new HttpError(400, `the option ${key} needs its value in place of ${HIDDEN}`)
  })
}

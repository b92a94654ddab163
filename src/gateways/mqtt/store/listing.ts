import { TimeBudget } from '../../../env/time-budget.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import { Operation, ResourceType } from '../../../security/acls/acl.ts'
import type { Listing, MqttClientRow } from '../../../services/listings.ts'
import { listPage, type Selection } from '../../../services/offers.ts'
import type { StoreContext } from './context.ts'
import type { Registry } from './registry.ts'
import { clientIdOf, ownerOf } from './session-record.ts'

const MAX_FILTERS = 10

/** Lists the sessions of the cluster, with the filters for topics that the user may describe. */
export async function listSessions(
  { table, nodes, routes, machineClock }: StoreContext,
  { live }: Registry,
  user: EndUser,
  selection: Selection,
): Promise<Listing<MqttClientRow>> {
  const { topic } = selection
  if (topic !== undefined && !routes.kafkaTopics.includes(topic)) return { total: 0, rows: [] }
  const isShown = (each: string) =>
    each === (topic ?? each) && user.may(Operation.DESCRIBE, ResourceType.TOPIC, each)
  // Only a persistent session stores its subscriptions.
  const storedFilters = (name: string) => {
    const { expirySeconds, outbound } = table.recordOf(name) ?? {}
    return expirySeconds ? (outbound?.subscriptions ?? []).map(({ filter }) => filter) : undefined
  }
  const filtersOf = (name: string) =>
    (live.get(name)?.filters ?? storedFilters(name))?.filter((filter) =>
      routes.kafkaTopicsOf(filter).some(isShown),
    )
  const budget = new TimeBudget(machineClock)
  const chosen: { readonly name: string }[] = []
  for (const name of [...table.rows.keys()]) {
    if (budget.isOver()) await budget.pause()
    if (topic === undefined || filtersOf(name)?.length) chosen.push({ name })
  }
  return listPage(chosen, selection, ({ name }) => {
    const { holder, expirySeconds = 0 } = table.ownRecordOf(name) ?? {}
    const filters = filtersOf(name)
    return {
      clientId: clientIdOf(name),
      user: ownerOf(name),
      node: holder && !nodes.isGone(holder.run) ? Number.parseInt(holder.run, 10) : null,
      isPersistent: expirySeconds > 0,
      filters: filters ? { total: filters.length, rows: filters.slice(0, MAX_FILTERS) } : null,
    }
  })
}

import { stateOf } from '../connect/rest/progress-text.ts'
import type { List } from '../offers.ts'
import { connectorsData } from './connectors.ts'
import type { AlertData } from './data.ts'
import { promptly } from './outages.ts'
import { type ConsoleRequest, partOfView } from './request.ts'
import { queriesData } from './sql.ts'

const MAX_OF_A_KIND = 5
/** The most subscriptions of a kind that are checked, since each takes a few requests. */
const MAX_CHECKED = 200
/** For this long, a failure raises an alert for a webhook that still has records to send. */
const RECENT_MS = 60 * 60_000

export function alert(
  isSevere: boolean,
  subject: string,
  text: string,
  ...place: string[]
): AlertData {
  return { isSevere, subject, text, place }
}

/** Keeps the most severe alerts, and sums up the others in a last one that links to their page. */
export function limitAlerts(alerts: readonly AlertData[], ...place: string[]): AlertData[] {
  const sorted = alerts.toSorted((one, other) => Number(other.isSevere) - Number(one.isSevere))
  if (sorted.length <= MAX_OF_A_KIND + 1) return sorted
  const rest = sorted.splice(MAX_OF_A_KIND)
  const isSevere = rest.some((each) => each.isSevere)
  return [
    ...sorted,
    alert(isSevere, `${rest.length} more of this kind`, 'need attention', ...place),
  ]
}

/** What is wrong with the connectors, queries and subscriptions that the visitor may see. */
export async function serviceAlerts(request: ConsoleRequest): Promise<AlertData[]> {
  const { offers, user } = request
  const gaps: AlertData[] = []
  const read = <Row>(kind: string, page: string, rows: Promise<readonly Row[]>) =>
    partOfView(rows, (reason) =>
      gaps.push(alert(false, kind, `cannot be checked: ${reason}`, page)),
    )
  const list = <Row>(kind: string, page: string, of: List<Row> | undefined) => {
    const listing = of?.(user, { search: '', start: 0, count: MAX_CHECKED }).then(
      ({ total, rows }) => {
        if (total > rows.length)
          gaps.push(alert(false, kind, `after the first ${MAX_CHECKED} are not checked`, page))
        return rows
      },
    )
    return listing === undefined ? [] : read(kind, page, promptly(request.client, listing))
  }
  const [connectors, queries, webhooks, subscriptions] = await Promise.all([
    read('Connectors', 'connectors', connectorsData(request)),
    read('Queries', 'sql', queriesData(request)),
    list('Webhooks', 'webhooks', offers?.http?.webhooks),
    list('Subscriptions of Pub/Sub', 'pubsub', offers?.pubsub?.subscriptions),
  ])
  const ofConnectors = connectors.flatMap(({ status, progress: { problem, warnings } }) =>
    firstOf(
      `The connector ${status.name}`,
      ['connectors', status.name],
      [
        [true, stateOf(status) === 'FAILED' && 'has failed'],
        [false, problem && `is held up: ${problem}`],
        [false, stateOf(status) === 'RESTARTING' && 'restarts after a failure'],
        [false, warnings[0] && `warns: ${warnings[0]}`],
      ],
    ),
  )
  const ofQueries = queries.flatMap(({ name, state, problem }) =>
    firstOf(
      `The query ${name}`,
      ['sql', 'queries', name],
      [
        [true, state === 'retrying' && 'restarts after a failure'],
        [false, state === 'unassigned' && 'runs on no node'],
        [false, problem && `is held up: ${problem}`],
      ],
    ),
  )
  const ofWebhooks = webhooks.flatMap(
    ({ name, state, problem, lag, lastFailure, deadLetters, lostRecords }) => {
      const isFailing =
        state === 'active' &&
        lag !== 0 &&
        lastFailure &&
        request.client.world.clock.now() - lastFailure.time < RECENT_MS
      return firstOf(
        `The webhook ${name}`,
        ['webhooks', name],
        [
          [true, problem && `is held up: ${problem}`],
          [true, state === 'disabled' && 'was disabled by its receiver'],
          [false, isFailing && `has failed to deliver: ${lastFailure.reason}`],
          [false, Boolean(deadLetters) && 'has dead letters'],
          [
            false,
            Boolean(lostRecords) && 'has lost records, which were removed before it sent them',
          ],
        ],
      )
    },
  )
  const ofPubSub = subscriptions.flatMap(({ name, problem }) =>
    firstOf(`The subscription ${name}`, ['pubsub'], [[true, problem && `is held up: ${problem}`]]),
  )
  return [
    ...limitAlerts(ofConnectors, 'connectors'),
    ...limitAlerts(ofQueries, 'sql', 'queries'),
    ...limitAlerts(ofWebhooks, 'webhooks'),
    ...limitAlerts(ofPubSub, 'pubsub'),
    ...gaps,
  ]
}

/** Returns an alert for the first finding that has a text, or no alert. */
export function firstOf(
  subject: string,
  place: readonly string[],
  findings: readonly (readonly [isSevere: boolean, text: string | false | null | undefined])[],
): AlertData[] {
  const [isSevere = false, text] = findings.find((each) => each[1]) ?? []
  return text ? [{ isSevere, subject, text, place }] : []
}

import type { MirrorDescription } from '#protocol'
import { mirrorAction } from '../../client/mirrors.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../security/acls/acl.ts'
import type { NoticeKind } from '../notices/kinds.ts'
import { isHarm, type Notice, noticesIn } from '../notices/notice.ts'
import type { List } from '../offers.ts'
import { connectorsData } from './connectors.ts'
import type { AlertData } from './data.ts'
import { promptly } from './outages.ts'
import { type ConsoleRequest, partOfView } from './request.ts'
import { queriesData } from './sql.ts'

const MAX_OF_A_KIND = 5
/** The most subscriptions of a kind that are checked, since each takes a few requests. */
const MAX_CHECKED = 200
const VERBS: Partial<Record<NoticeKind, string>> = {
  failed: 'has failed',
  'held-up': 'is held up',
  unassigned: 'runs on no node',
}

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

/** What is wrong with the connectors, queries, subscriptions and mirrors that a visitor may see. */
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
  const [connectors, queries, webhooks, subscriptions, mirrors] = await Promise.all([
    read('Connectors', 'connectors', connectorsData(request)),
    read('Queries', 'sql', queriesData(request)),
    list('Webhooks', 'webhooks', offers?.http?.webhooks),
    list('Subscriptions of Pub/Sub', 'pubsub', offers?.pubsub?.subscriptions),
    read('Mirrors', 'topics', promptly(request.client, mirrorsOf(request))),
  ])
  const ofConnectors = connectors.flatMap(({ status: { name }, progress }) =>
    alertsOf(progress.notices, `The connector ${name}`, 'connectors', name),
  )
  const ofQueries = queries.flatMap(({ name, notices }) =>
    alertsOf(notices, `The query ${name}`, 'sql', 'queries', name),
  )
  const ofWebhooks = webhooks.flatMap(({ name, notices }) =>
    alertsOf(notices, `The webhook ${name}`, 'webhooks', name),
  )
  const ofMirrors = mirrors.flatMap(({ name, notices }) =>
    noticesIn(notices).flatMap((notice) =>
      alertsOf([notice], `The mirror ${name}`, 'topics').map((each) => ({ ...each, notice })),
    ),
  )
  const ofPubSub = subscriptions.flatMap(({ name, problem }) =>
    firstOf(`The subscription ${name}`, ['pubsub'], [[true, problem && `is held up: ${problem}`]]),
  )
  return [
    ...limitAlerts(ofConnectors, 'connectors'),
    ...limitAlerts(ofQueries, 'sql', 'queries'),
    ...limitAlerts(ofWebhooks, 'webhooks'),
    ...limitAlerts(ofPubSub, 'pubsub'),
    ...limitAlerts(ofMirrors, 'topics'),
    ...gaps,
  ]
}

function alertsOf(notices: readonly Notice[] | undefined, subject: string, ...place: string[]) {
  return (notices ?? [])
    .filter(isHarm)
    .map(({ kind, severity, text }) =>
      alert(severity === 'error', subject, `${VERBS[kind] ?? 'warns'}: ${text}`, ...place),
    )
}

/** A console without a broker may show Apache Kafka, which closes the connection at this request. */
async function mirrorsOf({
  client,
  user,
  offers,
}: ConsoleRequest): Promise<readonly MirrorDescription[]> {
  if (!offers || !user.may(Operation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_NAME)) return []
  // The answer can wait for a broker that is away, and must not hold up the visitor's other views.
  const own = client.fork()
  try {
    return await mirrorAction(await own.anyBroker(), 'describe', '', null)
  } finally {
    own.close()
  }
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

import { countWithNoun } from '../../base/plural.ts'
import { partitionKey } from '../../client/topic-partition.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { Operation, ResourceType } from '../../security/acls/acl.ts'
import { alert, limitAlerts } from './alerts.ts'
import type { AlertData, TrafficData } from './data.ts'
import type { ConsoleRequest } from './request.ts'
import type { Sample } from './sample.ts'
import type { History } from './sampler.ts'
import { STUCK_MS, type Wait } from './stuck-partitions.ts'

const TOP_ROWS = 5
const NAMED_PARTITIONS = 3

export async function trafficData({ sampler, client, user }: ConsoleRequest): Promise<TrafficData> {
  return trafficOf(await sampler.of(client), user)
}

/** Sums up the topics and groups that the user may describe. */
export function trafficOf(
  { samples: all, waits = [], problem }: History,
  user: EndUser,
): TrafficData {
  const [seesTopic, seesGroup] = [
    seeing(user, ResourceType.TOPIC),
    seeing(user, ResourceType.GROUP),
  ]
  const samples = all.map(({ written, groups, ...sample }) => ({
    written: [...written].filter(([topic]) => seesTopic(topic)),
    groups: groups.filter(({ groupId, topic }) => seesGroup(groupId) && seesTopic(topic)),
    ...sample,
  }))
  type Figure = (sample: (typeof samples)[number]) => number
  // A figure that is 0 while a broker is missing is unknown, and so is the rate of a first sample.
  const points = (figureOf: Figure) =>
    samples.flatMap((each) => {
      const value = figureOf(each)
      return Number.isFinite(value) && (value > 0 || each.isWhole)
        ? { timeMs: each.timeMs, value }
        : []
    })
  const rates = (countOf: Figure) => points((each) => (countOf(each) * 1_000) / each.spanMs)
  const seen = waits.filter(({ groupId, topic }) => seesGroup(groupId) && seesTopic(topic))
  const stuck = waitAlerts(seen, 'stuck')
  const doubts = (['early', 'stopped'] as const).flatMap((it) => waitAlerts(seen, it))
  // A group gets one warning, if possible one that names its partitions.
  const named = new Map([...doubts, ...stuck].map((each) => [each.subject, each]))
  const growing = stoppedGroups(samples).map((each) => named.get(each.subject) ?? each)
  const warnings = new Set([...stuck, ...growing])
  const { written = [], groups = [], spanMs = 0, isWhole = true } = samples.at(-1) ?? {}
  const gap =
    problem === undefined
      ? !isWhole && 'leave out partitions or groups whose brokers do not answer'
      : `are not measured: ${problem}`
  return {
    written: rates((each) => each.written.reduce((sum, [, count]) => sum + count, 0)),
    committed: rates((each) => sumOf(each.groups, 'committed')),
    lag: points((each) => sumOf(each.groups, 'lag')),
    topics: top(written.map(([name, count]) => [name, (count * 1_000) / spanMs])),
    groups: top([...byGroup(groups)].map(([groupId, own]) => [groupId, sumOf(own, 'lag')])),
    alerts: [
      ...(gap ? [alert(false, 'Rates and lag', gap, 'brokers')] : []),
      ...limitAlerts([...warnings], 'groups'),
    ],
    doubts: limitAlerts(
      doubts.filter((each) => !warnings.has(each)),
      'groups',
    ),
    unknownLags: waitAlerts(seen, 'unknown').slice(0, TOP_ROWS),
    isWhole: !gap,
  }
}

/** Returns a sentence for each group that has partitions with this verdict. */
function waitAlerts(waits: readonly Wait[], verdict: Wait['verdict']): AlertData[] {
  const chosen = waits.filter((each) => each.verdict === verdict)
  // The latest come first, so that abandoned groups do not hide them.
  chosen.sort((one, other) => one.waitedMs - other.waitedMs)
  return [...Map.groupBy(chosen, ({ groupId }) => groupId)].map(([groupId, own]) => {
    const names = own
      .slice(0, NAMED_PARTITIONS)
      .map(
        (each) =>
          partitionKey(each) + (each.committed === undefined ? '' : ` at offset ${each.committed}`),
      )
    const where =
      names.join(', ') + (own.length > names.length ? ` and ${own.length - names.length} more` : '')
    const waitedMs = own.reduce((least, each) => Math.min(least, each.waitedMs), Infinity)
    const minutes = countWithNoun(Math.floor(waitedMs / 60_000), 'minute')
    const text = {
      stuck: `is stuck in ${where}: it has committed nothing there for at least ${minutes}`,
      early: `is behind in ${where}, and has not moved there since the console began to watch`,
      stopped: `has no members, and records wait in ${where}: it was stopped, or has crashed`,
      unknown: `has no offset in ${where}: it has begun after the records there, or hangs on one`,
    }[verdict]
    return alert(false, `The group ${groupId}`, text, 'groups', groupId)
  })
}

/** Alerts on groups without members whose lag grows. */
function stoppedGroups(samples: readonly Omit<Sample, 'written'>[]): AlertData[] {
  const { timeMs: nowMs = 0, groups = [] } = samples.at(-1) ?? {}
  const start = samples.findLastIndex(({ timeMs }) => nowMs - timeMs >= STUCK_MS)
  if (start < 0) return []
  const before = byGroup(samples[start]?.groups ?? [])
  const since = byGroup(samples.slice(start + 1).flatMap((each) => each.groups))
  return [...byGroup(groups)].flatMap(([groupId, own]) => {
    const earlierLag = sumOf(before.get(groupId) ?? [], 'lag')
    if (earlierLag === 0 || sumOf(since.get(groupId) ?? [], 'committed') > 0) return []
    const hasMembers = own.some((each) => each.hasMembers)
    if (hasMembers || sumOf(own, 'lag') <= earlierLag) return []
    const text = 'is behind, and has committed nothing for a minute'
    return [alert(false, `The group ${groupId}`, text, 'groups', groupId)]
  })
}

function seeing(user: EndUser, type: ResourceType): (name: string) => boolean {
  const known = new Map<string, boolean>()
  return (name) => known.getOrInsertComputed(name, () => user.may(Operation.DESCRIBE, type, name))
}

function byGroup(groups: Sample['groups']) {
  return Map.groupBy(groups, ({ groupId }) => groupId)
}

function sumOf(groups: Sample['groups'], figure: 'lag' | 'committed'): number {
  return groups.reduce((sum, each) => sum + each[figure], 0)
}

function top(rows: readonly (readonly [string, number])[]) {
  return rows
    .filter(([, value]) => value > 0)
    .sort((one, other) => other[1] - one[1])
    .slice(0, TOP_ROWS)
}

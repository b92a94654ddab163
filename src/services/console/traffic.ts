import { getOrMake } from '../../base/get-or-make.ts'
import { groupBy } from '../../base/group-by.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { Operation, ResourceType } from '../../security/acls/acl.ts'
import { alert, limitAlerts } from './alerts.ts'
import type { AlertData, TrafficData } from './data.ts'
import type { ConsoleRequest } from './request.ts'
import type { Sample } from './sample.ts'
import type { History } from './sampler.ts'

const TOP_ROWS = 5
const STUCK_MS = 60_000

export async function trafficData({ sampler, client, user }: ConsoleRequest): Promise<TrafficData> {
  return trafficOf(await sampler.of(client), user)
}

/** Sums up the topics and groups that the user may describe. */
export function trafficOf({ samples: all, problem }: History, user: EndUser): TrafficData {
  const [seesTopic, seesGroup] = [
    seeing(user, ResourceType.TOPIC),
    seeing(user, ResourceType.GROUP),
  ]
  const samples = all.map(({ written, groups, ...sample }) => ({
    written: [...written].filter(([topic]) => seesTopic(topic)),
    groups: groups.filter(({ groupId, topic }) => seesGroup(groupId) && seesTopic(topic)),
    ...sample,
  }))
  const rates = (countOf: (sample: (typeof samples)[number]) => number) =>
    samples
      .filter(({ spanMs }) => spanMs > 0)
      .map((each) => ({ timeMs: each.timeMs, value: (countOf(each) * 1_000) / each.spanMs }))
  const { written = [], groups = [], spanMs = 0, isWhole = true } = samples.at(-1) ?? {}
  const gap =
    problem === undefined
      ? !isWhole && 'leave out partitions or groups whose brokers do not answer'
      : `are not measured: ${problem}`
  return {
    written: rates((each) => each.written.reduce((sum, [, count]) => sum + count, 0)),
    committed: rates((each) => sumOf(each.groups, 'committed')),
    lag: samples.map((each) => ({ timeMs: each.timeMs, value: sumOf(each.groups, 'lag') })),
    topics: top(written.map(([name, count]) => [name, (count * 1_000) / spanMs])),
    groups: top([...byGroup(groups)].map(([groupId, own]) => [groupId, sumOf(own, 'lag')])),
    alerts: [
      ...(gap ? [alert(false, 'Rates and lag', gap, 'brokers')] : []),
      ...limitAlerts(stuckGroups(samples), 'groups'),
    ],
  }
}

/** Alerts on lagging groups that commit nothing. An empty group counts only while its lag grows. */
function stuckGroups(samples: readonly Omit<Sample, 'written'>[]): AlertData[] {
  const { timeMs: nowMs = 0, groups = [] } = samples.at(-1) ?? {}
  const start = samples.findLastIndex(({ timeMs }) => nowMs - timeMs >= STUCK_MS)
  if (start < 0) return []
  const before = byGroup(samples[start]?.groups ?? [])
  const since = byGroup(samples.slice(start + 1).flatMap((each) => each.groups))
  return [...byGroup(groups)].flatMap(([groupId, own]) => {
    const earlierLag = sumOf(before.get(groupId) ?? [], 'lag')
    if (earlierLag === 0 || sumOf(since.get(groupId) ?? [], 'committed') > 0) return []
    const hasMembers = own.some((each) => each.hasMembers)
    if (!hasMembers && sumOf(own, 'lag') <= earlierLag) return []
    const text = 'is behind, and has committed nothing for a minute'
    return [alert(false, `The group ${groupId}`, text, 'groups', groupId)]
  })
}

function seeing(user: EndUser, type: ResourceType): (name: string) => boolean {
  const known = new Map<string, boolean>()
  return (name) => getOrMake(known, name, () => user.may(Operation.DESCRIBE, type, name))
}

function byGroup(groups: Sample['groups']) {
  return groupBy(groups, ({ groupId }) => groupId)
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

// Adds up the reports of a broker and of those that its admin port has added.
import type { ChaosReport } from './chaos/chaos-report.ts'
import { identityOf } from './check/finding-list.ts'
import type { CheckReport, Finding, NeededAcl } from './check/findings.ts'

const EVENTS_OF_KIND = 100

/** The content of `--check-json`, and of the admin port's /findings. */
export interface WholeReport extends CheckReport {
  readonly hasFailed: boolean
  readonly acls: readonly NeededAcl[]
  readonly chaos?: ChaosReport
}

export function failsRun({ severity, isAllowed }: Finding): boolean {
  return severity === 'fault' && !isAllowed
}

/** Returns both reports as one, which has equal entries once. */
export function sumOfReports(one: WholeReport, other: WholeReport): WholeReport {
  const findings = [...one.findings]
  const places = new Map(findings.map((finding, index) => [identityOf(finding), index]))
  for (const finding of other.findings) {
    const index = places.get(identityOf(finding)) ?? findings.length
    const known = findings[index]
    const first = known && known.time <= finding.time ? known : finding
    findings[index] = { ...first, count: (known?.count ?? 0) + finding.count }
  }
  const acls = new Map([...one.acls, ...other.acls].map((acl) => [JSON.stringify(acl), acl]))
  const notes = [...new Set([...one.notes, ...other.notes])]
  const untested = [...new Set([...one.untested, ...other.untested])]
  const chaos = sumOfChaos(one.chaos, other.chaos)
  const hasFailed = findings.some(failsRun)
  return { hasFailed, findings, notes, untested, acls: [...acls.values()], ...(chaos && { chaos }) }
}

export function sumOfChaos(one?: ChaosReport, other?: ChaosReport): ChaosReport | undefined {
  if (one === undefined || other === undefined) return one ?? other
  const counts = { ...one.counts }
  for (const [kind, count] of Object.entries(other.counts))
    counts[kind] = (counts[kind] ?? 0) + count
  const all = [...one.events, ...other.events]
  const latest = new Set(
    Object.keys(counts).flatMap((kind) =>
      all.filter((it) => it.kind === kind).slice(-EVENTS_OF_KIND),
    ),
  )
  const notes = [...new Set([...one.notes, ...other.notes])]
  return { seed: one.seed, counts, events: all.filter((event) => latest.has(event)), notes }
}

// Adds up the reports of a broker and of those that its admin port has added.

import { identityOf } from '../check/finding-list.ts'
import type { ChaosReport } from '../contract/chaos-report.ts'
import type { CheckReport, Finding, NeededAcl } from '../contract/findings.ts'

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
  const hasFailed = findings.some(failsRun)
  return { hasFailed, findings, notes, untested, acls: [...acls.values()] }
}

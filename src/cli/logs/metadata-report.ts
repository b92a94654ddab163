import { basename } from 'node:path'
import { fileName } from '../../broker/log/file-names.ts'
import { type Finding, offsetsText } from '../../broker/log/inspection/finding.ts'
import type { PartitionReport } from '../../broker/log/inspection/partition-report.ts'
import { checkSnapshots } from '../../broker/quorum/snapshot-files.ts'
import { CLUSTER_METADATA_FOLDER } from '../../config/internal-topics.ts'
import type { Disk } from '../../env/env.ts'

/** For the metadata log, also checks that an intact snapshot covers all before the log start. */
export function withSnapshots(disk: Disk, report: PartitionReport): PartitionReport {
  const { path, logStartOffset } = report
  if (basename(path) !== CLUSTER_METADATA_FOLDER) return report
  const snapshots = checkSnapshots(disk, path)
  const findings = snapshots.flatMap(({ file, damage }): Finding[] =>
    damage === undefined ? [] : [{ kind: 'note', file, text: damage }],
  )
  const endOffset = snapshots.find(({ damage }) => damage === undefined)?.endOffset ?? 0
  const missing = Math.max(0, logStartOffset - endOffset)
  if (missing > 0) {
    const why = 'no whole snapshot has them, so the node starts only if others have the metadata'
    const text = `${offsetsText(endOffset, logStartOffset)} cannot be read: ${why}`
    findings.push({ kind: 'lost', file: snapshots[0]?.file ?? fileName(endOffset, '.log'), text })
  }
  const lostOffsets = report.lostOffsets + missing
  return { ...report, lostOffsets, findings: [...report.findings, ...findings] }
}

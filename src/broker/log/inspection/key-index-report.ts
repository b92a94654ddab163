import type { Disk } from '../../../env/env.ts'
import { DamagedRun, readSample, readSummary } from '../keys/run-format.ts'
import { runNamesIn } from '../keys/run-names.ts'
import { RunScanner } from '../keys/run-scanner.ts'
import type { Finding } from './finding.ts'

/** Reads the files of a partition's key index completely, and returns the damaged ones. */
export async function checkKeyIndex(disk: Disk, path: string): Promise<Finding[]> {
  const findings: Finding[] = []
  for (const { name } of runNamesIn(disk.list(path))) {
    const file = disk.open(`${path}/${name}`, 'read')
    try {
      const summary = await readSummary(file)
      readSample(file, summary)
      for (const scanner = new RunScanner(file, summary); await scanner.next(); );
    } catch (error) {
      if (!(error instanceof DamagedRun)) throw error
      const text = `the file of the key index is unusable: ${error.reason}`
      findings.push({ kind: 'rebuildable', file: name, text })
    } finally {
      file.close()
    }
  }
  return findings
}

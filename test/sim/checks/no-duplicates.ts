import type { Check } from './check.ts'
import { type Version, versionsByLog } from './versions.ts'

export const noDuplicates: Check = {
  name: 'no-duplicates',
  promise: 'every value is stored once, also when an idempotent producer retries',
  find(history) {
    const found: string[] = []
    for (const [log, versions] of versionsByLog(history)) {
      const first = new Map<string, Version>()
      for (const version of versions) {
        const other = first.get(version.value)
        if (other === undefined) first.set(version.value, version)
        else if (other.offset !== version.offset) {
          const { value, offset, by } = version
          found.push(`${log}: ${value} at ${other.offset} (${other.by}) and ${offset} (${by})`)
        }
      }
    }
    return found
  },
}

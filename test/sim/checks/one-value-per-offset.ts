import type { Check } from './check.ts'
import { type Version, versionsByLog } from './versions.ts'

export const oneValuePerOffset: Check = {
  name: 'one-value-per-offset',
  promise: 'every read of an offset returns the same value',
  find(history) {
    const found: string[] = []
    for (const [log, versions] of versionsByLog(history)) {
      const first = new Map<number, Version>()
      for (const version of versions) {
        const other = first.get(version.offset)
        if (other === undefined) first.set(version.offset, version)
        else if (other.value !== version.value) {
          const { offset, value, by } = version
          found.push(`${log}, offset ${offset}: ${other.value} (${other.by}), ${value} (${by})`)
        }
      }
    }
    return found
  },
}

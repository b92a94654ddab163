import { groupBy } from '../../../src/base/group-by.ts'
import type { Check } from './check.ts'

export const oneOwner: Check = {
  name: 'one-owner',
  promise: 'within a generation of a group, each partition has one owner',
  find(history) {
    const found: string[] = []
    const generations = groupBy(
      history.ok('own'),
      // After a declared loss, a group may reuse generation numbers.
      ({ group, generation, era }) => `${group} ${generation} in era ${era}`,
    )
    for (const [generation, owners] of generations) {
      const ownerOf = new Map<string, string>()
      for (const { keys, member } of owners) {
        for (const key of keys) {
          const other = ownerOf.get(key)
          if (other !== undefined && other !== member) {
            found.push(`generation ${generation}: ${key} belongs to ${other} and ${member}`)
          }
          ownerOf.set(key, member)
        }
      }
    }
    return found
  },
}

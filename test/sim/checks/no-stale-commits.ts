import type { Check } from './check.ts'

export const commitsOfTheGeneration: Check = {
  name: 'no-stale-commits',
  promise:
    'a commit from an older generation is refused once the partition belongs to the next one',
  find(history) {
    const found: string[] = []
    const owns = history.ok('own')
    for (const commit of history.ok('commit')) {
      // Generation -1 is a commit from outside the group protocol, which is not fenced.
      if (commit.generation < 0) continue
      const newer = owns.find(
        ({ protocol, keys, group, generation, era, endedAtMs }) =>
          group === commit.group &&
          // Members of the consumer protocol enter a new epoch one after the other.
          (protocol === 'classic' || keys.includes(commit.key)) &&
          era === commit.era &&
          generation > commit.generation &&
          endedAtMs < commit.invokedAtMs,
      )
      if (newer === undefined) continue
      const { group, generation, index } = commit
      found.push(`${group}: commit ${index} of ${generation} accepted in ${newer.generation}`)
    }
    return found
  },
}

import type { History } from '../history.ts'
import type { Check } from './check.ts'

export const oneOwner: Check = {
  name: 'one-owner',
  promise: 'a partition has one owner in each generation, and in a consumer group at any time',
  find(history) {
    const found: string[] = []
    const generations = Map.groupBy(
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
    return [...found, ...ownedAtOnce(history)]
  },
}

/**
 * A member that was removed may go on reading. So an assignment counts only until the last accepted
 * heartbeat before the next one.
 */
function ownedAtOnce(history: History): string[] {
  const owns = history.ok('own').filter(({ protocol }) => protocol === 'consumer')
  const spans = [...Map.groupBy(owns, ({ process }) => process).values()].flatMap((own) =>
    own.flatMap(({ group, keys, member, endedAtMs: fromMs }, index) => {
      const untilMs = own[index + 1]?.invokedAtMs ?? fromMs
      return keys.map((key) => ({ key: `${key} of ${group}`, member, fromMs, untilMs }))
    }),
  )
  return [...Map.groupBy(spans, ({ key }) => key)].flatMap(([key, all]) =>
    all.flatMap(({ member, fromMs, untilMs }) => {
      const other = all.find(
        (span) =>
          span.member !== member && Math.max(fromMs, span.fromMs) < Math.min(untilMs, span.untilMs),
      )
      return other === undefined
        ? []
        : `${key} belongs to ${member} and ${other.member} at ${fromMs} ms`
    }),
  )
}

import type { Check } from './check.ts'
import { brokenReads, type RegisterWrite } from './register.ts'

const NONE = 'no topic'

export const topicsAreRegisters: Check = {
  name: 'topic-lifetime',
  promise: 'a topic exists from its creation to its deletion, with the same id',
  find(history) {
    const found: string[] = []
    const changes = Map.groupBy(history.of('createTopic', 'deleteTopic'), ({ topic }) => topic)
    for (const [topic, looks] of Map.groupBy(history.ok('seeTopic'), ({ topic }) => topic)) {
      const writes = (changes.get(topic) ?? []).flatMap((change): RegisterWrite[] => {
        if (change.action === 'deleteTopic') return [{ ...change, value: NONE }]
        if (change.topicId !== undefined) return [{ ...change, value: change.topicId }]
        // The response with the id was lost: it may be any id that was seen.
        const ids = new Set(looks.flatMap(({ topicId }) => topicId ?? []))
        return [...ids].map((value) => ({ ...change, value }))
      })
      const reads = looks.map((look) => ({ ...look, value: look.topicId ?? NONE }))
      found.push(...brokenReads(writes, reads, NONE).map((line) => `${topic}: ${line}`))
    }
    return found
  },
}

import type { Check } from './check.ts'

export const nothingLeft: Check = {
  name: 'no-leaks',
  promise: 'after all clients have left, no resources are held for them',
  find(history) {
    return history.of('quiet').flatMap(({ counts }) =>
      Object.entries(counts)
        .filter(([, count]) => count !== 0)
        .map(([what, count]) => `${what}: ${count}`),
    )
  },
}

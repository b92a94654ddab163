import type { Check } from './check.ts'

export const nothingWaitsForTheBucket: Check = {
  name: 'nothing-waits-for-the-bucket',
  promise: 'while the bucket hangs, a broker starts, leaders take over and records are accepted',
  find(history) {
    return history
      .of('bucketHangs')
      .flatMap(({ stuck, index }) => stuck.map((what) => `${what} in operation ${index}`))
  },
}

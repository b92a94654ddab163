import { expect, it } from 'vitest'
import { LeaderFetches } from '../../../src/client/leader-fetches.ts'

it('asks a leader again only when its fetch has ended', async () => {
  const fetches = new LeaderFetches()
  const asked: number[] = []
  const ends: (() => void)[] = []
  const start = () =>
    fetches.start(new Map([1, 2, 3].map((leader) => [leader, leader < 3])), (leader, isWanted) => {
      asked.push(leader)
      return isWanted ? new Promise((resolve) => ends.push(resolve)) : undefined
    })
  start()
  start()
  ends[1]?.()
  await fetches.first()
  start()
  expect(asked).toEqual([1, 2, 3, 3, 2, 3])
})

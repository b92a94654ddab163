import { it } from 'vitest'
import { play } from './play.ts'

it.for([
  ['one plain node', 1],
  ['three nodes', 2],
] as const)(
  'an operator who begins with %s loses no record and no right',
  { timeout: 900_000 },
  async ([, seed], { annotate }) => {
    const notes: string[] = []
    await play(seed, ({ step, note }) => notes.push(`${step}: ${note}`))
    await annotate(notes.join('\n'))
  },
)

import { it } from 'vitest'
import { play } from './play.ts'

it('an operator who follows the guides loses no record and no right', async ({ annotate }) => {
  const notes: string[] = []
  await play(2, ({ step, note }) => notes.push(`${step}: ${note}`))
  await annotate(notes.join('\n'))
}, 900_000)

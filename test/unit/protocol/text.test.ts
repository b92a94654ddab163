import { expect, it } from 'vitest'
import { text } from '../../../protocol/reading.ts'

const decoded = (bytes: Buffer) => text(bytes, 0, bytes.length)

it('does not take a name for its twin that was encoded twice', () => {
  const wrong = Array.from({ length: 20_000 }, (_, index) => `group${index}-café`).filter(
    (name) => {
      decoded(Buffer.from(Buffer.from(name).toString('latin1')))
      return decoded(Buffer.from(name)) !== name
    },
  )
  expect(wrong).toEqual([])
})

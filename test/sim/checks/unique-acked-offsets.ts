import { logOf } from '../history.ts'
import type { Check } from './check.ts'

export const ackedOffsetsAreUnique: Check = {
  name: 'unique-acked-offsets',
  promise: 'every acknowledged record has an offset of its own',
  find(history) {
    const found: string[] = []
    const takenBy = new Map<string, number>()
    for (const send of history.ok('send')) {
      const { key, baseOffset, values, index } = send
      if (baseOffset < 0) found.push(`${key}: send ${index} got offset ${baseOffset}`)
      if (!history.isOwed(send)) continue
      for (let offset = baseOffset; offset < baseOffset + values.length; offset++) {
        const place = `${logOf(send)}, offset ${offset}`
        const other = takenBy.get(place)
        if (other !== undefined) found.push(`${place}: sends ${other} and ${index}`)
        takenBy.set(place, index)
      }
    }
    return found
  },
}

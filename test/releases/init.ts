import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

export const VALUES = Array.from({ length: 3_000 }, (_, at) => `${at}`.padEnd(1_000, '.'))

/** Writes the init file of the recorded node, whose load of `cut` did not end. Returns its path. */
export function writeInit(folder: string): string {
  const kept = { 'retention.ms': -1 }
  const init = {
    topics: ['whole', 'cut'].map((name) => ({ name, configs: kept })),
    schemas: [{ subject: 'id', schema: { type: 'long' } }],
    records: [
      { topic: 'whole', key: 'k', header: 'a=b', schema: 'id', values: [1, 2] },
      { topic: 'cut', file: 'cut.txt' },
    ],
  }
  writeFileSync(join(folder, 'cut.txt'), VALUES.join('\n'))
  writeFileSync(join(folder, 'init.json'), JSON.stringify(init))
  return join(folder, 'init.json')
}

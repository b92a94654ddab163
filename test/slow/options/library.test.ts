import { expect, it } from 'vitest'
import { NEW_BROKER } from '../../../src/embed/admin/admin-brokers.ts'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { OPTION_ROWS } from '../../../src/launch/options.ts'
import { ENTRIES, Place } from './entries.ts'
import { describePairs, spellingOf } from './pairs.ts'
import { OPTIONS } from './table.ts'

describePairs(/^start|^POST/)

it('has a probe for each option of the commands', () => {
  expect(OPTION_ROWS.map(([name]) => name).filter((name) => !(name in OPTIONS))).toEqual([])
})

it('has a probe for each option of the library and of the admin port', async () => {
  const fields = Object.keys(NEW_BROKER)
  for (const start of [startBroker, startCluster]) {
    // The refusal of an unknown option lists all that exist.
    const refusal = await start(Object({ '?': true })).catch(String)
    fields.push(...String(refusal).split('; it takes ')[1].split(', '))
  }
  const spell = (name: string) => spellingOf(name, new Place(), ENTRIES.at(-1)!)
  const spellings = await Promise.all(Object.keys(OPTIONS).map(spell))
  const spelled = spellings.flatMap(({ library }) => Object.keys(library))
  expect(fields.filter((field) => !spelled.includes(field))).toEqual([])
})

import { isDeepStrictEqual } from 'node:util'
import type { Json } from '../../../../base/json/json.ts'
import type { SinkContext } from '../../plugins/task.ts'
import type { Options } from './options.ts'

/** No topic can have this name. */
const ENTRY = { topic: '/fields', partition: 0 }

/** Stores the lists of fields. Resolves to true if they let through what the last task's did not. */
export async function storeFieldLists(
  { state }: SinkContext,
  { fieldLists: now }: Options,
): Promise<boolean> {
  const stored = state.read(ENTRY)
  const namesIn = (json: Json | undefined) => (Array.isArray(json) ? json.map(String) : [])
  const old = { included: namesIn(stored?.['included']), excluded: namesIn(stored?.['excluded']) }
  if (isDeepStrictEqual(old, now)) return false
  await state.write([[ENTRY, now]])
  const passes = ({ included, excluded }: typeof now, name: string) =>
    included.length > 0 ? included.includes(name) : !excluded.includes(name)
  // The empty name stands for the fields that no list has.
  return ['', ...old.excluded, ...now.included].some(
    (name) => passes(now, name) && !passes(old, name),
  )
}

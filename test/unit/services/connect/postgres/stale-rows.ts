import type { Settings } from '../../../../../src/services/connect/postgres/source/settings.ts'
import { StaleRows } from '../../../../../src/services/connect/postgres/source/stale/stale-rows.ts'

export const WITHOUT_TRANSFORMS = {
  holdsTable: () => true,
  isTransformed: () => false,
  destinationsOf: (topic: string) => [topic],
}

export const staleRowsOf = (settings: Settings) =>
  new StaleRows(settings, WITHOUT_TRANSFORMS, () => [])

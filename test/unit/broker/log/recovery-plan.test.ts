import { expect, it } from 'vitest'
import { recoveryPlan, shutdownOf } from '../../../../src/broker/log/recovery/recovery-plan.ts'

// In a pattern, each letter stands for one input: y is true, n is false, and a dot is either.

/** Inputs: cacheUntrusted, hasRecoveryPoints, cleanShutdown, stopped, hasUnsyncedStop. */
const SHUTDOWNS = {
  'y....': 'cache-untrusted',
  'nn...': 'crashed',
  'nyy..': 'synced',
  nynyy: 'kept-wal',
  nynyn: 'crashed',
  'nynn.': 'crashed',
}

/** Inputs: the shutdown, and hasWal. */
const STEPS = {
  'synced .': { wasClean: true, wal: 'remove', distrustsCache: false },
  'kept-wal y': { wasClean: true, wal: 'resume', distrustsCache: false },
  'kept-wal n': { wasClean: true, wal: 'checkpoint', distrustsCache: false },
  'crashed y': { wasClean: false, wal: 'resume', distrustsCache: false },
  'crashed n': { wasClean: false, wal: 'checkpoint', distrustsCache: false },
  'cache-untrusted .': { wasClean: false, wal: 'checkpoint', distrustsCache: true },
}

/** Inputs: wasClean, the flush policy is `os`, unsynced, lost. */
const LOSSES = {
  'yy..': { mayHaveLost: false, marksUnsynced: true },
  'yn..': { mayHaveLost: false, marksUnsynced: false },
  'ny..': { mayHaveLost: true, marksUnsynced: true },
  'nny.': { mayHaveLost: true, marksUnsynced: true },
  nnny: { mayHaveLost: true, marksUnsynced: false },
  nnnn: { mayHaveLost: false, marksUnsynced: false },
}

function onlyRow<Row>(table: Record<string, Row>, inputs: boolean[], prefix = ''): Row {
  const text = prefix + inputs.map((input) => (input ? 'y' : 'n')).join('')
  const rows = Object.entries(table).filter(([pattern]) => new RegExp(`^${pattern}$`).test(text))
  expect(rows, text).toHaveLength(1)
  return rows[0]![1]
}

it('plans a start for every combination of markers, checkpoints and settings', () => {
  for (let bits = 0; bits < 2 ** 9; bits++) {
    const bit = (index: number) => (bits & (1 << index)) !== 0
    const markers = {
      cacheUntrusted: bit(0),
      cleanShutdown: bit(2),
      stopped: bit(3),
      unsynced: bit(7),
      lost: bit(8),
    }
    const checkpoints = { hasRecoveryPoints: bit(1), hasUnsyncedStop: bit(4) }
    const settings = { hasWal: bit(5), flushPolicy: bit(6) ? 'os' : 'sync' } as const
    const shutdown = onlyRow(SHUTDOWNS, [0, 1, 2, 3, 4].map(bit))
    const steps = onlyRow(STEPS, [settings.hasWal], `${shutdown} `)
    const losses = onlyRow(LOSSES, [steps.wasClean, bit(6), markers.unsynced, markers.lost])
    const inputs = JSON.stringify([markers, checkpoints, settings])
    expect(shutdownOf(markers, checkpoints), inputs).toBe(shutdown)
    expect(recoveryPlan(markers, checkpoints, settings), inputs).toEqual({ ...steps, ...losses })
  }
})

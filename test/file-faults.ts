/**
 * What can happen to a stored file or object. Each fault gives the bytes that are left, or
 * undefined if nothing is. `where` is from 0 to below 1, and chooses the place of the damage.
 */
export const FILE_FAULTS = {
  missing: () => undefined,
  empty: () => Buffer.alloc(0),
  cut: (bytes, where) => bytes.subarray(0, Math.floor(bytes.length * where)),
  flipped: (bytes, where) => {
    const bit = Math.floor(bytes.length * 8 * where)
    const changed = Buffer.from(bytes)
    if (bytes.length > 0) changed[bit >> 3]! ^= 1 << (bit & 7)
    return changed
  },
  older: (_bytes, _where, older) => older,
} satisfies Record<string, (bytes: Buffer, where: number, older?: Buffer) => Buffer | undefined>

export type FileFault = keyof typeof FILE_FAULTS

/** `OTTLA_TEST_MATRIX=all` runs every case of damage. Otherwise the tests run a fixed sample. */
export const IS_WHOLE_MATRIX = process.env['OTTLA_TEST_MATRIX'] === 'all'

/** The numbers that Debezium has for `infinity` and `-infinity`, and their signs. */

/** Timestamps and durations have the ends of 64 bits, or the constants of the JDBC driver. */
export const INFINITE_UNITS: ReadonlyMap<number | bigint, 1 | -1> = new Map([
  [2n ** 63n - 1n, 1],
  [-(2n ** 63n), -1],
  [9_223_372_036_825_200_000n, 1],
  [-9_223_372_036_832_400_000n, -1],
])

export const INFINITE_DAYS: ReadonlyMap<number | bigint, 1 | -1> = new Map([
  [2_146_033_979, 1],
  [-2_147_472_691, -1],
])

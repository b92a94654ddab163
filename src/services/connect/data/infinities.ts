/** Maps the numbers that Debezium sends for `infinity` and `-infinity` to their signs. */

/** An infinite timestamp or duration is an extreme int64, or a constant of the JDBC driver. */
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

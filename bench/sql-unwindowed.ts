// The queries without windows for sql-windows.ts, each with the columns of its target if it needs one.
const ranked = (order: string) =>
  `(SELECT *, ROW_NUMBER() OVER (PARTITION BY card ORDER BY ${order}) AS place FROM payments)`
const keyed = (columns: string, key = 'card') =>
  `(card STRING, ${columns}, PRIMARY KEY (${key}) NOT ENFORCED)`

export const UNWINDOWED: Readonly<Record<string, readonly [query: string, target?: string]>> = {
  aggregate: [
    'SELECT card, COUNT(*), SUM(amount), MAX(amount) FROM payments GROUP BY card',
    keyed('n BIGINT, total DOUBLE, largest DOUBLE'),
  ],
  first: [`SELECT card, ts FROM ${ranked('ts')} WHERE place = 1`],
  last: [
    `SELECT card, id, amount FROM ${ranked('ts DESC')} WHERE place = 1`,
    keyed('id BIGINT, amount DOUBLE'),
  ],
  top: [
    `SELECT card, place, id FROM ${ranked('amount DESC')} WHERE place <= 3`,
    keyed('place BIGINT, id BIGINT', 'card, place'),
  ],
  over: [
    `SELECT id, SUM(amount) OVER (PARTITION BY card ORDER BY ts
      RANGE BETWEEN INTERVAL '10' SECOND PRECEDING AND CURRENT ROW) AS total FROM payments`,
  ],
  join: [
    `SELECT a.id, b.id AS later FROM payments a
      JOIN payments b ON a.card = b.card AND b.ts > a.ts AND b.ts <= a.ts + INTERVAL '1' SECOND`,
  ],
}

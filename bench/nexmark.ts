// The auctions of Nexmark, with a topic for each kind of event, and those of its queries that need
// no endless state. q12 is left out, since its windows follow the clock and no two runs agree.
import type { TextRecord } from '../compat-tests/flink/topics.ts'
import { SeededRandom } from '../test/sim/seeded-random.ts'

const START_MS = Date.UTC(2025, 0, 1)
const SIDE_KEYS = 10_000
const CHANNELS = ['Apple', 'Google', 'Facebook', 'Baidu', 'channel-7', 'channel-8']

export const NEXMARK_TOPICS = ['person', 'auction', 'bid', 'side_input']

/** For JSON whose times Flink reads with its own parser. */
export const TABLE_OPTIONS = `WITH ('format' = 'json', 'json.timestamp-format.standard' = 'SQL',
  'scan.bounded.mode' = 'latest-offset')`
const TIME = "ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '4' SECOND"

export const NEXMARK_TABLES = `
  CREATE TABLE person (id BIGINT, name STRING, city STRING, extra STRING, ${TIME}) ${TABLE_OPTIONS};
  CREATE TABLE auction (id BIGINT, seller BIGINT, category BIGINT, extra STRING, ${TIME})
    ${TABLE_OPTIONS};
  CREATE TABLE bid (auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING,
    extra STRING, ${TIME}) ${TABLE_OPTIONS};
  CREATE TABLE side_input (id BIGINT, label STRING, PRIMARY KEY (id) NOT ENFORCED)
    WITH ('key.format' = 'json', 'scan.bounded.mode' = 'latest-offset');`

const BOUNDS = 'window_start, window_end'
const tumble = (table: string) => `TUMBLE(TABLE ${table}, DESCRIPTOR(ts), INTERVAL '10' SECOND)`
const best = (order: string) =>
  `QUALIFY ROW_NUMBER() OVER (PARTITION BY ${BOUNDS} ORDER BY ${order}) <= 1`

/** q5 and q7 take the first of each window, where Nexmark joins with the maximum. */
export const NEXMARK_QUERIES: Readonly<Record<string, string>> = {
  q0: 'SELECT auction, bidder, price, ts, extra FROM bid',
  q1: 'SELECT auction, bidder, 0.908 * price AS price, ts, extra FROM bid',
  q2: 'SELECT auction, price FROM bid WHERE MOD(auction, 123) = 0',
  q5: `SELECT auction, ${BOUNDS}, COUNT(*) AS bids
    FROM HOP(TABLE bid, DESCRIPTOR(ts), INTERVAL '2' SECOND, INTERVAL '10' SECOND)
    GROUP BY auction, ${BOUNDS} ${best('bids DESC, auction')}`,
  q7: `SELECT auction, price, bidder, ts, extra FROM ${tumble('bid')} ${best('price DESC, ts')}`,
  q8: `SELECT p.id, p.name, p.window_start
    FROM (SELECT id, name, ${BOUNDS} FROM ${tumble('person')} GROUP BY id, name, ${BOUNDS}) p
    JOIN (SELECT seller, ${BOUNDS} FROM ${tumble('auction')} GROUP BY seller, ${BOUNDS}) a
    ON p.id = a.seller AND p.window_start = a.window_start AND p.window_end = a.window_end`,
  q11: `SELECT bidder, COUNT(*) AS bids, ${BOUNDS}
    FROM SESSION(TABLE bid PARTITION BY bidder, DESCRIPTOR(ts), INTERVAL '10' SECOND)
    GROUP BY bidder, ${BOUNDS}`,
  q13: `SELECT b.auction, b.bidder, b.price, b.ts, s.label
    FROM bid b JOIN side_input s ON MOD(b.auction, ${SIDE_KEYS}) = s.id`,
  q14: `SELECT auction, bidder, 0.908 * price AS price, ts, extra,
      CASE WHEN HOUR(ts) BETWEEN 8 AND 18 THEN 'day' WHEN HOUR(ts) NOT BETWEEN 7 AND 19 THEN 'night'
        ELSE 'other' END AS period,
      CHAR_LENGTH(extra) - CHAR_LENGTH(REPLACE(extra, 'c', '')) AS cs
    FROM bid WHERE 0.908 * price > 1000000 AND 0.908 * price < 50000000`,
  q21: `SELECT auction, bidder, price, channel,
      CASE LOWER(channel) WHEN 'apple' THEN '0' WHEN 'google' THEN '1' WHEN 'facebook' THEN '2'
        WHEN 'baidu' THEN '3' ELSE REGEXP_EXTRACT(url, '(&|^)channel_id=([^&]*)', 2) END AS channel_id
    FROM bid WHERE REGEXP_EXTRACT(url, '(&|^)channel_id=([^&]*)', 2) IS NOT NULL
      OR LOWER(channel) IN ('apple', 'google', 'facebook', 'baidu')`,
  q22: `SELECT auction, bidder, price, channel, SPLIT_INDEX(url, '/', 3) AS dir1,
    SPLIT_INDEX(url, '/', 4) AS dir2, SPLIT_INDEX(url, '/', 5) AS dir3 FROM bid`,
}

export function sqlTime(ms: number): string {
  return new Date(START_MS + ms).toISOString().slice(0, -1).replace('T', ' ')
}

/** Of 50 events, one a millisecond, 1 is a person, 3 are auctions and 46 bids, half on hot ones. */
export function* nexmarkRecords(events: number): Generator<TextRecord> {
  const random = new SeededRandom(1)
  const record = (topic: string, value: object) => ({
    topic,
    partition: 0,
    value: JSON.stringify(value),
  })
  const recent = (last: number) =>
    random.oneIn(2) ? last - (last % 100) : Math.max(0, last - random.below(100))
  const word = (bytes: number) => random.bytes(bytes).toString('hex')
  for (let id = 0; id < SIDE_KEYS; id++) {
    yield {
      key: JSON.stringify({ id }),
      timestampMs: START_MS,
      ...record('side_input', { id, label: word(4) }),
    }
  }
  for (let event = 0; event < events; event++) {
    const [round, place, ts] = [Math.floor(event / 50), event % 50, sqlTime(event)]
    if (place === 0)
      yield record('person', { id: round, name: word(6), city: word(4), extra: word(60), ts })
    else if (place <= 3) {
      const id = 3 * round + place - 1
      yield record('auction', {
        id,
        seller: recent(round),
        category: random.below(5),
        extra: word(200),
        ts,
      })
    } else {
      const query = random.oneIn(10) ? '' : `&channel_id=${random.below(10_000)}`
      yield record('bid', {
        auction: recent(3 * round + 2),
        bidder: recent(round),
        price: Math.round(100 * 10 ** (random.below(6_000) / 1_000)),
        channel: random.pick(CHANNELS),
        url: `https://auctions.example/${word(2)}/${word(2)}/${word(2)}/item.htm?query=1${query}`,
        extra: word(16),
        ts,
      })
    }
  }
}

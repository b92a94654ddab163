import type { EmbeddedKafka, StoredRecord, WaitOptions } from 'ottla'
import { recordLine } from '../failure-text.ts'
import { warnOfOtherFields } from '../other-fields.ts'
import type { Equals } from './differences.ts'
import type { ExpectedRecord } from './expected-record.ts'
import { compared, nearestText } from './record-comparison.ts'

export type { ExpectedRecord }

/**
 * Matchers for a broker or a cluster:
 * `await expect(broker).toReceiveRecord('orders', { value: { n: 1 } })`.
 */
export interface BrokerMatchers {
  /**
   * Passes if the topic contains such a record or receives one within `timeoutMs` (default: 4 s).
   * The failure message shows the last records, and how the nearest one differs.
   */
  toReceiveRecord(topic: string, expected?: ExpectedRecord, options?: WaitOptions): Promise<void>
  /**
   * Passes if the group has committed the end of its topics, or does so within `timeoutMs`
   * (default: 4 s). The failure message shows what is missing.
   */
  toHaveCaughtUp(
    groupId: string,
    options?: WaitOptions & { readonly topic?: string },
  ): Promise<void>
}

declare global {
  namespace jest {
    interface Matchers<R, T> extends BrokerMatchers {}
  }
}

/** The part of Vitest's and Jest's matcher context that is used here. */
interface MatcherContext {
  readonly isNot: boolean
  equals(actual: unknown, expected: unknown): boolean
}

interface Verdict {
  readonly pass: boolean
  message(): string
}

/**
 * Below the default test timeout of Vitest and Jest, 5 s, so that a failure can still show its
 * message.
 */
const TIMEOUT_MS = 4_000
const ALL = { limit: Number.POSITIVE_INFINITY }
const AT_ONCE = { count: 0, timeoutMs: 0 }
const FIELDS = ['key', 'value', 'valueContaining', 'headers', 'partition']

/** Each matcher takes what `BrokerMatchers` declares, after the broker. */
type Implementations = {
  [Name in keyof BrokerMatchers]: (
    this: MatcherContext,
    broker: EmbeddedKafka,
    ...parameters: Parameters<BrokerMatchers[Name]>
  ) => Promise<Verdict>
}

const implementations: Implementations = {
  async toReceiveRecord(
    this: MatcherContext,
    broker: EmbeddedKafka,
    topic: string,
    expected: ExpectedRecord = {},
    options: WaitOptions = {},
  ): Promise<Verdict> {
    requireKafka('toReceiveRecord', broker)
    warnOfOtherFields('toReceiveRecord', expected, FIELDS)
    const equals: Equals = (actual, wanted) => this.equals(actual, wanted)
    const where = (record: StoredRecord) =>
      compared(equals, record, expected).differences.length === 0
    if (this.isNot) {
      const found = (await broker.records(topic, ALL)).find(where)
      const place = found === undefined ? '' : `${found.partition}@${found.offset}`
      const line = found === undefined ? '' : recordLine(found)
      const message = () => `${topic} has such a record at ${place}\n${line}`
      return { pass: found !== undefined, message }
    }
    const waiting = broker.waitForRecords(topic, { timeoutMs: TIMEOUT_MS, ...options, where })
    const verdict = await verdictOf(waiting)
    if (verdict.pass) return verdict
    // The failure says already why there is nothing to look at, if that is so.
    const [look] = await Promise.allSettled([broker.waitForRecords(topic, AT_ONCE)])
    const nearest = nearestText(equals, look.status === 'fulfilled' ? look.value : [], expected)
    return { pass: false, message: () => `${verdict.message()}\n\n${nearest}` }
  },

  async toHaveCaughtUp(
    this: MatcherContext,
    broker: EmbeddedKafka,
    groupId: string,
    options: WaitOptions & { readonly topic?: string } = {},
  ): Promise<Verdict> {
    requireKafka('toHaveCaughtUp', broker)
    const timeoutMs = this.isNot ? 0 : (options.timeoutMs ?? TIMEOUT_MS)
    const verdict = await verdictOf(broker.caughtUp(groupId, { ...options, timeoutMs }))
    return verdict.pass ? { pass: true, message: () => `group ${groupId} has caught up` } : verdict
  },
}

/**
 * For Jest: `expect.extend(matchers)`; `ottla/vitest` does that itself. With `not`, they check once
 * and do not wait. If you import `expect` from `@jest/globals`, declare the types too: `declare
 * module 'expect' { interface Matchers<R extends void | Promise<void>, T = unknown> extends
 * BrokerMatchers {} }`.
 */
export const matchers = implementations as Record<
  keyof BrokerMatchers,
  // `expect.extend` wants matchers that take anything.
  (received: unknown, ...expected: unknown[]) => Promise<{ pass: boolean; message(): string }>
>

/** The global setups provide only addresses, which are easily taken for a broker. */
function requireKafka(matcher: string, received: unknown): void {
  const { records, waitForRecords, caughtUp } = Object(received)
  if ([records, waitForRecords, caughtUp].some((each) => typeof each === 'function')) return
  throw new TypeError(`${matcher} needs what startBroker or startCluster resolves to in expect()`)
}

async function verdictOf(waiting: Promise<unknown>): Promise<Verdict> {
  try {
    await waiting
    return { pass: true, message: () => '' }
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    return { pass: false, message: () => reason }
  }
}

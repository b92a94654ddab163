import type {
  BrokerControls,
  StoredRecord,
  WaitForIdleOptions,
  WaitForRecordsOptions,
  WaitOptions,
} from 'ottla'
import { COMMITS_LATER, recordLine } from '../contract/failure-text.ts'
import { ANYTHING, objectOf, required, TEXT } from '../options/checked-options.ts'
import {
  CAUGHT_UP,
  checkedArguments,
  READ,
  WAIT_FOR_IDLE,
  WAIT_FOR_RECORDS,
} from '../options/signatures.ts'
import { WAIT_FOR_NO_RECORD, type WaitForNoRecord } from '../waits/idle-rule.ts'
import type { Equals } from './differences.ts'
import { requireComparable } from './expected-fields.ts'
import type { ExpectedRecord } from './expected-record.ts'
import { compareRecord, nearestText, requireDecodable } from './record-comparison.ts'
import { spareMsOf, type TestContext } from './test-time.ts'
import { underWay } from './unawaited.ts'

export type { ExpectedRecord }

/**
 * Matchers for a broker or a cluster:
 * `await expect(broker).toReceiveRecord('orders', { value: { n: 1 } })`.
 */
export interface BrokerMatchers {
  /**
   * Passes if the topic contains such a committed record, or receives one within `timeoutMs`
   * (default: 4 s). The failure message shows the last records, and how the nearest one differs.
   *
   * With `not`, it waits by the rule of `waitForIdle`, and takes its options. It fails for such a
   * record, and for work that is still unfinished near the test's time limit. `timeoutMs` then says
   * how long it looks at least, and with 0 it only looks once for the record.
   */
  toReceiveRecord(
    topic: string,
    expected?: ExpectedRecord,
    options?: Omit<WaitForRecordsOptions, 'where'> & WaitForIdleOptions,
  ): Promise<void>
  /**
   * Passes if the group has committed the end of its topics, or does so within `timeoutMs`. The
   * default is 4 s for kafkajs, and 12 s for other clients, most of which commit every 5 s. The
   * failure message shows what is missing.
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
interface MatcherContext extends TestContext {
  /** Vitest leaves it undefined without `not`. */
  readonly isNot: boolean | undefined
  equals(actual: unknown, expected: unknown): boolean
}

interface Verdict {
  readonly pass: boolean
  message(): string
}

/**
 * The default wait is below the 5 s test timeout of Vitest and Jest, so that a failure can still
 * show its message.
 */
const TIMEOUT_MS = 4_000
/** A client that commits every 5 s does so twice in this time. */
const COMMIT_TIMEOUT_MS = 12_000
const NAME = required(TEXT)
const RECEIVING = { topic: NAME, expected: ANYTHING, options: objectOf(WAIT_FOR_RECORDS) }
const NOT_RECEIVING = { ...RECEIVING, options: objectOf({ ...WAIT_FOR_RECORDS, ...WAIT_FOR_IDLE }) }
const CATCHING_UP = { groupId: NAME, options: objectOf(CAUGHT_UP) }

/** Each matcher takes what `BrokerMatchers` declares, after the broker. */
type Implementations = {
  [Name in keyof BrokerMatchers]: (
    this: MatcherContext,
    broker: BrokerControls,
    ...parameters: Parameters<BrokerMatchers[Name]>
  ) => Promise<Verdict>
}

const implementations: Implementations = {
  async toReceiveRecord(broker, ...given) {
    requireKafka('toReceiveRecord', broker)
    const takes = this.isNot ? NOT_RECEIVING : RECEIVING
    const [topic, expected = {}, options = {}] = checkedArguments('toReceiveRecord', takes, given)
    requireComparable(expected)
    const equals: Equals = (actual, wanted) => this.equals(actual, wanted)
    const where = (record: StoredRecord) =>
      compareRecord(equals, record, expected).differences.length === 0
    const { timeoutMs = this.isNot ? 0 : TIMEOUT_MS, count = 1 } = options
    const reading = optionsIn(options, READ)
    const checkNot = async (): Promise<Verdict> => {
      const isMatch = (record: StoredRecord) => {
        requireDecodable(equals, record, expected)
        return where(record)
      }
      const wanted = { count, where: isMatch, ...reading }
      const wait: WaitForNoRecord | undefined = Reflect.get(broker, WAIT_FOR_NO_RECORD)
      const idle = optionsIn(options, WAIT_FOR_IDLE)
      const seen =
        wait === undefined || options.timeoutMs === 0
          ? await broker.waitForRecords(topic, { timeoutMs, ...wanted }).catch(noneAtTimeout)
          : await wait.call(broker, topic, wanted, idle, spareMsOf(this))
      // This throws if the topic is missing or unreadable, where `not` would prove nothing.
      await broker.records(topic, { ...reading, limit: 0 })
      // The last look of the wait may have met a partition without a leader.
      const found =
        seen.length > 0 ? seen : await broker.waitForRecords(topic, { ...wanted, count: 0 })
      return { pass: found.length >= count, message: () => foundText(topic, found) }
    }
    const check = async (): Promise<Verdict> => {
      const waiting = broker.waitForRecords(topic, { timeoutMs, count, where, ...reading })
      const verdict = await verdictOf(waiting)
      if (verdict.pass) return verdict
      // An error here is ignored, since the verdict's message already gives its cause.
      const looking = broker.waitForRecords(topic, { count: 0, timeoutMs: 0, ...reading })
      const [look] = await Promise.allSettled([looking])
      const nearest = nearestText(equals, look.status === 'fulfilled' ? look.value : [], expected)
      return { pass: false, message: () => `${verdict.message()}\n\n${nearest}` }
    }
    return underWay(broker, 'toReceiveRecord', this.isNot, this.isNot ? checkNot() : check())
  },

  async toHaveCaughtUp(broker, ...given) {
    requireKafka('toHaveCaughtUp', broker)
    const [groupId, options] = checkedArguments('toHaveCaughtUp', CATCHING_UP, given)
    const { timeoutMs = this.isNot ? 0 : TIMEOUT_MS, topic } = options ?? {}
    const check = async (): Promise<Verdict> => {
      const within = (timeoutMs: number) =>
        verdictOf(broker.caughtUp(groupId, { ...options, timeoutMs }), this.isNot)
      let verdict = await within(timeoutMs)
      const isDefault = !this.isNot && options?.timeoutMs === undefined
      if (isDefault && verdict.message().includes(COMMITS_LATER)) {
        const { pass, message } = await within(COMMIT_TIMEOUT_MS - TIMEOUT_MS)
        const lead = `after ${COMMIT_TIMEOUT_MS}`
        verdict = { pass, message: () => message().replace(/^after \d+/, lead) }
      }
      if (verdict.pass) return { pass: true, message: () => `group ${groupId} has caught up` }
      // This throws if the topic does not exist, where `not` would always pass.
      if (this.isNot && topic !== undefined) await broker.records(topic, { limit: 0 })
      return verdict
    }
    return underWay(broker, 'toHaveCaughtUp', this.isNot, check())
  },
}

/**
 * For Jest: `expect.extend(matchers)`; `ottla/vitest` does that itself. With `not`, `toHaveCaughtUp`
 * looks once, or for as long as `timeoutMs` says. If you import `expect` from `@jest/globals`,
 * declare the types too: `declare module 'expect' { interface Matchers<R extends void |
 * Promise<void>, T = unknown> extends BrokerMatchers {} }`.
 */
export const matchers = implementations as Record<
  keyof BrokerMatchers,
  // `expect.extend` wants matchers that take anything.
  (received: unknown, ...expected: unknown[]) => Promise<{ pass: boolean; message(): string }>
>

/**
 * Throws unless `expect` got a broker or cluster. The global setups provide only addresses, which
 * are easily mistaken for a broker.
 */
function requireKafka(matcher: string, received: unknown): void {
  const { records, waitForRecords, caughtUp } = Object(received)
  if ([records, waitForRecords, caughtUp].some((each) => typeof each === 'function')) return
  throw new TypeError(
    `${matcher} needs what startBroker or startCluster resolves to in expect(), or connectBroker`,
  )
}

/**
 * Turns a wait into a verdict. With `not`, errors other than a timeout are thrown, since they would
 * let the test pass.
 */
async function verdictOf(waiting: Promise<unknown>, isNot = false): Promise<Verdict> {
  try {
    await waiting
    return { pass: true, message: () => '' }
  } catch (error) {
    if (isNot && Object(error).code !== 'ETIMEDOUT') throw error
    const reason = error instanceof Error ? error.message : String(error)
    return { pass: false, message: () => reason }
  }
}

function noneAtTimeout(error: unknown): StoredRecord[] {
  if (Object(error).code === 'ETIMEDOUT') return []
  throw error
}

function optionsIn<Given extends object, Kinds extends object>(given: Given, kinds: Kinds) {
  const entries = Object.entries(given).filter(([name]) => name in kinds)
  // The cast is safe, since only these names are left.
  return Object.fromEntries(entries) as Pick<Given, keyof Given & keyof Kinds>
}

function foundText(topic: string, [first]: readonly StoredRecord[]): string {
  if (first === undefined) return `${topic} has at least 0 such records`
  return `${topic} has such a record at ${first.partition}@${first.offset}\n${recordLine(first)}`
}

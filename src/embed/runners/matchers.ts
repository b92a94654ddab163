import type { EmbeddedBroker, StoredRecord, WaitOptions } from 'ottla'

/** The expected fields of a record. Omitted fields match anything. */
export interface ExpectedRecord {
  readonly key?: string | null
  /**
   * Text, null, or the value parsed as JSON. `expect.objectContaining` and similar matchers work
   * here.
   */
  readonly value?: unknown
  readonly headers?: Readonly<Record<string, string>>
  readonly partition?: number
}

/**
 * Matchers for an embedded broker: `await expect(broker).toReceiveRecord('orders', { value: { n: 1
 * } })`.
 */
export interface BrokerMatchers {
  /**
   * Passes if the topic contains such a record or receives one within `timeoutMs` (default: 4 s).
   * The failure message shows the records in the topic.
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

/** Each matcher takes what `BrokerMatchers` declares, after the broker. */
type Implementations = {
  [Name in keyof BrokerMatchers]: (
    this: MatcherContext,
    broker: EmbeddedBroker,
    ...parameters: Parameters<BrokerMatchers[Name]>
  ) => Promise<Verdict>
}

const implementations: Implementations = {
  async toReceiveRecord(
    this: MatcherContext,
    broker: EmbeddedBroker,
    topic: string,
    expected: ExpectedRecord = {},
    options: WaitOptions = {},
  ): Promise<Verdict> {
    const where = (record: StoredRecord) => isLike(this, record, expected)
    if (this.isNot) {
      const found = (await broker.records(topic, ALL)).find(where)
      const place = found === undefined ? '' : `${found.partition}@${found.offset}`
      return { pass: found !== undefined, message: () => `${topic} has such a record at ${place}` }
    }
    return verdictOf(broker.waitForRecords(topic, { timeoutMs: TIMEOUT_MS, ...options, where }))
  },

  async toHaveCaughtUp(
    this: MatcherContext,
    broker: EmbeddedBroker,
    groupId: string,
    options: WaitOptions & { readonly topic?: string } = {},
  ): Promise<Verdict> {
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

async function verdictOf(waiting: Promise<unknown>): Promise<Verdict> {
  try {
    await waiting
    return { pass: true, message: () => '' }
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    return { pass: false, message: () => reason }
  }
}

function isLike(
  { equals }: MatcherContext,
  record: StoredRecord,
  { key, value, headers = {}, partition = record.partition }: ExpectedRecord,
): boolean {
  if (partition !== record.partition) return false
  if (key !== undefined && (record.key?.toString() ?? null) !== key) return false
  if (value !== undefined && !equals(valueLike(record, value), value)) return false
  return Object.entries(headers).every(([name, text]) =>
    record.headers.some((header) => header.key === name && header.value?.toString() === text),
  )
}

/** Returns the value of a record in the form of the expected value. */
function valueLike(record: StoredRecord, requested: unknown): unknown {
  if (typeof requested === 'string' || requested === null) return record.text()
  if (Buffer.isBuffer(requested)) return record.value
  try {
    return record.json()
  } catch {
    // Not JSON; the expected value may be `expect.stringContaining`.
    return record.text()
  }
}

import { expect } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import { Acknowledge, type AcquiredRange } from '../../../../src/broker/share/delivery.ts'
import { InFlight } from '../../../../src/broker/share/in-flight.ts'

export type Step =
  | {
      readonly do: 'acquire'
      readonly member: string
      readonly at: number
      readonly size: number
      readonly max: number
      readonly isStrict: boolean
      readonly room: number
    }
  | {
      readonly do: 'acknowledge'
      readonly member: string
      readonly at: number
      readonly types: readonly number[]
      readonly isOneForAll: boolean
    }
  | { readonly do: 'release'; readonly member: string }
  | { readonly do: 'wait'; readonly ms: number }
  | { readonly do: 'skip'; readonly at: number; readonly size: number }
  | { readonly do: 'bury' }
  | { readonly do: 'begin'; readonly at: number }
  | { readonly do: 'restart' }

interface Single {
  state: 'available' | 'held' | 'dying' | 'done'
  count: number
  member: string
  untilMs: number
}

const LOCK_MS = 100

/**
 * The simplest implementation of `InFlight`, with one entry per record. Applies each step to both,
 * and compares them.
 */
export class RecordByRecord {
  readonly #limit: number
  readonly #writesDeadLetters: boolean
  #subject: InFlight
  /** By offset; the log is read from offset 0. */
  #records: Single[] = []
  #startOffset = 0
  #nowMs = 0

  constructor(limit: number, writesDeadLetters: boolean) {
    this.#limit = limit
    this.#writesDeadLetters = writesDeadLetters
    this.#subject = new InFlight(0, [], this.#options)
  }

  get #options() {
    return { deliveryLimit: () => this.#limit, writesDeadLetters: () => this.#writesDeadLetters }
  }

  take(step: Step): void {
    switch (step.do) {
      case 'acquire':
        this.#acquire(step)
        break
      case 'acknowledge':
        this.#acknowledge(step)
        break
      case 'release':
        this.#subject.release(step.member)
        this.#each((record) => {
          if (record.state === 'held' && record.member === step.member) this.#giveBack(record)
        })
        break
      case 'wait':
        this.#nowMs += step.ms
        this.#subject.expire(this.#nowMs)
        this.#each((record) => {
          if (record.state === 'held' && record.untilMs <= this.#nowMs) this.#giveBack(record)
        })
        break
      case 'skip':
        this.#subject.skip(step.at, step.at + step.size)
        if (step.at > this.#records.length) break
        this.#lookAt(step.at, step.at + step.size, Number.POSITIVE_INFINITY)
        for (let offset = step.at; offset <= step.at + step.size; offset++) {
          const record = this.#records[offset]
          if (record?.state === 'available') record.state = 'done'
        }
        break
      case 'bury':
        this.#subject.deadLettersWritten(this.#subject.takeDead())
        this.#each((record) => {
          if (record.state === 'dying') record.state = 'done'
        })
        break
      case 'begin':
        this.#subject.beginAt(step.at)
        while (this.#records.length < step.at) this.#records.push(fresh('done'))
        for (const record of this.#records.slice(0, step.at)) record.state = 'done'
        break
      case 'restart':
        this.#restart()
    }
    this.#compare()
  }

  #each(change: (record: Single) => void): void {
    this.#records.forEach(change)
  }

  #giveBack(record: Single): void {
    if (record.count < this.#limit) record.state = 'available'
    else this.#giveUp(record)
  }

  #giveUp(record: Single): void {
    record.state = this.#writesDeadLetters ? 'dying' : 'done'
  }

  #lookAt(first: number, last: number, room: number): void {
    if (room <= 0 || last < this.#records.length) return
    while (this.#records.length < first) this.#records.push(fresh('done'))
    for (let left = room; left > 0 && this.#records.length <= last; left--) {
      this.#records.push(fresh('available'))
    }
  }

  #acquire({ member, at, size, max, isStrict, room }: Step & { do: 'acquire' }): void {
    const last = at + size
    const acquisition = {
      memberId: member,
      lockedUntilMs: this.#nowMs + LOCK_MS,
      maxRecords: max,
      isStrict,
      count: 0,
      isOver: false,
    }
    const got = this.#subject.acquire({ firstOffset: at, lastOffset: last }, acquisition, room)
    this.#lookAt(at, last, room)
    const expected: number[] = []
    let only: number | undefined
    for (let offset = at; offset <= last; offset++) {
      const record = this.#records[offset]
      if (record?.state !== 'available') continue
      const { count } = record
      const company = this.#companyOf(count, max)
      const kind = company === undefined ? undefined : count
      if (expected.length === 0) only = kind
      if (kind !== only) break
      Object.assign(record, { state: 'held', count: count + 1, member })
      record.untilMs = this.#nowMs + LOCK_MS
      expected.push(offset)
      if (expected.length >= (company ?? (isStrict ? max : Number.POSITIVE_INFINITY))) break
    }
    expect(offsetsOf(got)).toEqual(expected)
    expect(acquisition.count).toBe(expected.length)
    for (const { firstOffset, deliveryCount } of got) {
      expect(deliveryCount).toBe(this.#records[firstOffset]!.count)
    }
  }

  #companyOf(count: number, max: number): number | undefined {
    if (this.#limit <= 2) return undefined
    if (count >= this.#limit - 1) return 1
    return count >= 2 ? Math.max(1, Math.floor(max / 2 ** (count - 1))) : undefined
  }

  #acknowledge({ member, at, types, isOneForAll }: Step & { do: 'acknowledge' }): void {
    const last = at + types.length - 1
    const acknowledgeTypes = isOneForAll ? types.slice(0, 1) : types
    const batch = { firstOffset: at, lastOffset: last, acknowledgeTypes }
    const code = codeOf(() => this.#subject.acknowledge(member, [batch], this.#nowMs + 2 * LOCK_MS))
    const first = Math.max(at, this.#startOffset)
    const named = this.#records.slice(first, last + 1)
    if (last >= this.#records.length) {
      expect(code).toBe(ErrorCode.INVALID_REQUEST)
      return
    }
    if (named.some((record) => record.state !== 'held' || record.member !== member)) {
      expect(code).toBe(ErrorCode.INVALID_RECORD_STATE)
      return
    }
    expect(code).toBe(ErrorCode.NONE)
    for (const [index, record] of named.entries()) {
      const type = isOneForAll ? types[0] : types[first - at + index]
      if (type === Acknowledge.accept || type === Acknowledge.gap) record.state = 'done'
      else if (type === Acknowledge.release) this.#giveBack(record)
      else if (type === Acknowledge.reject) this.#giveUp(record)
      else record.untilMs = this.#nowMs + 2 * LOCK_MS
    }
  }

  /** Another leader continues with the stored state. */
  #restart(): void {
    const before = this.#subject
    this.#subject = new InFlight(before.startOffset, before.toBatches(), this.#options)
    this.#each((record) => {
      if (record.state !== 'held') return
      record.state = 'available'
      record.count--
    })
    // Records that were read but never acquired are read again.
    while (this.#records.at(-1)?.state === 'available' && this.#records.at(-1)?.count === 0) {
      this.#records.pop()
    }
    this.#startOffset = 0
  }

  #compare(): void {
    const isDone = ({ state }: Single) => state === 'done'
    const firstOpen = this.#records.findIndex((record) => !isDone(record))
    this.#startOffset = firstOpen === -1 ? this.#records.length : firstOpen
    const open = this.#records.filter((record) => !isDone(record)).length
    const subject = this.#subject
    expect([subject.startOffset, subject.endOffset, subject.openCount]).toEqual([
      this.#startOffset,
      this.#records.length,
      open,
    ])
    expect(subject.completeCount).toBe(this.#records.length - this.#startOffset - open)
    const available = this.#records.findIndex(({ state }) => state === 'available')
    expect(subject.nextAvailable(0)).toBe(available === -1 ? this.#records.length : available)
    const expiries = this.#records.flatMap(({ state, untilMs }) =>
      state === 'held' ? untilMs : [],
    )
    expect(subject.nextExpiryMs()).toBe(Math.min(Number.POSITIVE_INFINITY, ...expiries))
  }
}

function fresh(state: Single['state']): Single {
  return { state, count: 0, member: '', untilMs: 0 }
}

function offsetsOf(ranges: readonly AcquiredRange[]): number[] {
  return ranges.flatMap(({ firstOffset, lastOffset }) =>
    Array.from({ length: lastOffset - firstOffset + 1 }, (_, index) => firstOffset + index),
  )
}

function codeOf(run: () => void): ErrorCode {
  try {
    run()
    return ErrorCode.NONE
  } catch (error) {
    if (error instanceof KafkaError) return error.code
    throw error
  }
}

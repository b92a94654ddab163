import { checkName, refuse, timeIn, wholeNumber } from '../parameters.ts'
import { Cursor } from './cursor.ts'
import { Selection } from './selection.ts'

export interface BroadcastOptions {
  readonly topic: string
  readonly selection: Selection
  readonly groupId: undefined
  /** Where to start. A number is a time in milliseconds since 1970. */
  readonly from: 'start' | 'end' | number | Cursor
}

export interface GroupOptions {
  readonly topic: string
  readonly selection: Selection
  readonly groupId: string
  /** Where the group starts if it is new. */
  readonly from: 'start' | 'end' | undefined
  readonly isOrderedByKey: boolean
  readonly isAutomatic: boolean
  readonly leaseMs: number
  /** How many records a subscriber may have without having settled them. */
  readonly prefetch: number
}

export type SubscriptionOptions = BroadcastOptions | GroupOptions

/** Returns the values of an option, from a query or from a message. */
export type OptionSource = (name: string) => readonly string[]

const GROUP_OPTIONS = ['order', 'ack', 'leaseMs', 'prefetch']
export const OPTION_NAMES = [
  ...['from', 'lastEventId', 'filter', 'key', 'fields', 'group'],
  ...GROUP_OPTIONS,
]
export const LEASE_MS = { default: 30_000, min: 100, max: 12 * 3_600_000 }
export const PREFETCH = { default: 16, min: 1, max: 1_000 }

/** Throws `HttpError`. */
export function parseOptions(topic: string, source: OptionSource): SubscriptionOptions {
  checkName('topic', topic)
  const single = (name: string): string | undefined => {
    const [value, second] = source(name)
    return second === undefined ? value : refuse(name, 'is given twice')
  }
  const selection = new Selection(single('filter') ?? '', source('key'), source('fields').join())
  const groupId = single('group')
  if (groupId === undefined) {
    const stray = GROUP_OPTIONS.find((name) => source(name).length > 0)
    if (stray !== undefined) refuse(stray, 'needs a group')
    const from = startOf(single('from') ?? 'end')
    const lastEventId = single('lastEventId')
    return { topic, selection, groupId, from: lastEventId ? Cursor.parse(lastEventId) : from }
  }
  checkName('group', groupId)
  const choice = <Word extends string>(name: string, ...words: Word[]): Word | undefined => {
    const value = single(name)
    const word = words.find((each) => each === value)
    return word === value ? word : refuse(name, `is ${words.join(' or ')} in a group`)
  }
  const whole = (name: string, range: typeof PREFETCH) =>
    wholeNumber(name, Number(single(name) ?? range.default), range)
  return {
    topic,
    selection,
    groupId,
    from: choice('from', 'start', 'end'),
    isOrderedByKey: choice('order', 'key', 'none') === 'key',
    isAutomatic: choice('ack', 'manual', 'auto') === 'auto',
    leaseMs: whole('leaseMs', LEASE_MS),
    prefetch: whole('prefetch', PREFETCH),
  }
}

function startOf(text: string): 'start' | 'end' | number {
  if (text === 'start' || text === 'end') return text
  const ms = timeIn(text)
  if (ms !== undefined) return ms
  return refuse(
    'from',
    'is start, end, milliseconds since 1970, or a time such as 2026-12-24T18:00Z',
  )
}

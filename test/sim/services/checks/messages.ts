import type { Check } from '../../checks/check.ts'

/** A message that a client has sent. No other has its id. */
export interface Sent {
  readonly id: string
  readonly key: string
  readonly sentMs: number
  /** Absent if the outcome is unknown. */
  ackedMs?: number
}

/** A subscription, a session or a reader. */
export interface Receiver {
  readonly name: string
  /** When it was acknowledged. It is owed all that is sent later. */
  readonly sinceMs: number
}

export interface Arrival {
  readonly receiver: string
  readonly id: string
  readonly atMs: number
}

/** Both lists are in the order of time. */
export interface Messages {
  readonly sent: Sent[]
  readonly receivers: Receiver[]
  readonly arrivals: Arrival[]
}

export const somethingAchieved: Check<Messages> = {
  name: 'something-achieved',
  promise: 'a workload has acknowledged messages, and a receiver that is owed some',
  find: ({ sent, receivers }) =>
    receivers.some((receiver) => owedTo(receiver, sent).length > 0) ? [] : ['it has none'],
}

export const onlyWhatWasSent: Check<Messages> = {
  name: 'only-what-was-sent',
  promise: 'nothing arrives that was not sent',
  find: ({ sent, arrivals }) => {
    const ids = new Set(sent.map(({ id }) => id))
    return arrivals.filter(({ id }) => !ids.has(id)).map((each) => `${placeOf(each)} was not sent`)
  },
}

export function placeOf({ receiver, id }: Omit<Arrival, 'atMs'>): string {
  return `${id} at ${receiver}`
}

/** Names each message that is owed to a receiver, and is not among those that are `done`. */
export function missing(
  { sent, receivers }: Messages,
  done: readonly Omit<Arrival, 'atMs'>[],
): string[] {
  const places = new Set(done.map(placeOf))
  return receivers
    .flatMap((each) => owedTo(each, sent).map(({ id }) => placeOf({ receiver: each.name, id })))
    .filter((place) => !places.has(place))
    .map((place) => `${place} is missing`)
}

export function repeated(arrivals: readonly Arrival[]): string[] {
  const places = new Set<string>()
  return arrivals.flatMap((arrival) => {
    const isNew = !places.has(placeOf(arrival))
    places.add(placeOf(arrival))
    return isNew ? [] : `${placeOf(arrival)} came again at ${arrival.atMs} ms`
  })
}

/**
 * Names each arrival that has overtaken an earlier message of its key, which is owed to its
 * receiver. `isBehind` says whether that message was out of the way by then; by default, whether it
 * had arrived. A message with an unknown outcome may be stored at any later time.
 */
export function overtaking<Each extends Arrival>(
  { sent, receivers }: Messages,
  arrivals: readonly Each[],
  isBehind = (_id: string, _arrival: Each, before: readonly Each[]) => before.length > 0,
): string[] {
  const positions = new Map(sent.map(({ id }, position) => [id, position]))
  return receivers.flatMap((receiver) => {
    const owed = owedTo(receiver, sent)
    const seen = new Map<string, Each[]>()
    return arrivals
      .filter((arrival) => arrival.receiver === receiver.name)
      .flatMap((arrival) => {
        const position = positions.get(arrival.id) ?? -1
        const overtaken = owed.find(
          ({ id, key }) =>
            key === sent[position]?.key &&
            positions.get(id)! < position &&
            !isBehind(id, arrival, seen.get(id) ?? []),
        )
        seen.set(arrival.id, [...(seen.get(arrival.id) ?? []), arrival])
        if (overtaken === undefined) return []
        return `${placeOf(arrival)} overtook ${overtaken.id} at ${arrival.atMs} ms`
      })
  })
}

function owedTo({ sinceMs }: Receiver, sent: readonly Sent[]): Sent[] {
  return sent.filter(({ sentMs, ackedMs }) => ackedMs !== undefined && sentMs > sinceMs)
}

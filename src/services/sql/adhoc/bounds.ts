/** The offsets and times of all records that a condition may accept. Both ends are inclusive. */
export interface Bounds {
  readonly fromOffset: number
  readonly toOffset: number
  readonly fromMs: number
  readonly toMs: number
}

/** Returns a partition's bounds, or undefined if the condition accepts none of its records. */
export type Pruning = (partition: number) => Bounds | undefined

export const UNBOUNDED: Bounds = {
  fromOffset: -Infinity,
  toOffset: Infinity,
  fromMs: -Infinity,
  toMs: Infinity,
}

export const EVERYTHING: Pruning = () => UNBOUNDED

/** Combines the prunings of conditions that are joined by AND. */
export function allOf(parts: readonly Pruning[]): Pruning {
  const limiting = parts.filter((part) => part !== EVERYTHING)
  if (limiting.length === 0) return EVERYTHING
  return (partition) => {
    const all = limiting.flatMap((part) => part(partition) ?? [])
    const bounds = all.length < limiting.length ? undefined : joined(all, Math.max, Math.min)
    const isEmpty = bounds && (bounds.fromOffset > bounds.toOffset || bounds.fromMs > bounds.toMs)
    return isEmpty ? undefined : bounds
  }
}

/** Combines the prunings of conditions that are joined by OR. */
export function anyOf(parts: readonly Pruning[]): Pruning {
  if (parts.includes(EVERYTHING)) return EVERYTHING
  return (partition) => {
    const some = parts.flatMap((part) => part(partition) ?? [])
    return some.length === 0 ? undefined : joined(some, Math.min, Math.max)
  }
}

type Choose = (left: number, right: number) => number

function joined(all: readonly Bounds[], from: Choose, to: Choose): Bounds {
  return all.reduce((left, right) => ({
    fromOffset: from(left.fromOffset, right.fromOffset),
    toOffset: to(left.toOffset, right.toOffset),
    fromMs: from(left.fromMs, right.fromMs),
    toMs: to(left.toMs, right.toMs),
  }))
}

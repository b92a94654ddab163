import type { TopicImage } from './metadata/image.ts'

/**
 * Returns by what factor the partitions of a topic that a broker leads would grow, if the broker failed
 * from which it takes over most. After such a takeover that is 1, so the room that was kept gets used.
 */
export function takeoverFactor(topic: TopicImage | undefined, brokerId: number): number {
  let [led, preferred] = [0, 0]
  const nextAfter = new Map<number | undefined, number>()
  for (const { leaderId, replicas } of topic?.partitions ?? []) {
    const [first, second] = replicas
    if (leaderId === brokerId) led++
    if (first === brokerId) preferred++
    else if (second === brokerId) nextAfter.set(first, (nextAfter.get(first) ?? 0) + 1)
  }
  const most = preferred + Math.max(0, ...nextAfter.values())
  return Math.max(1, Math.min(2, most / Math.max(1, led)))
}

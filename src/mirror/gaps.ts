import type { MirroredTopic } from './cluster.ts'

const MAX_TEXTS = 20

/** Counts the offsets that the source has deleted before they were copied. */
export function missedIn({ mirrored }: Pick<MirroredTopic, 'mirrored'>): number {
  return mirrored.gaps.reduce((sum, { missedCount }) => sum + missedCount, 0)
}

/** Returns a line for each topic that has missed records. */
export function gapTexts(topics: readonly MirroredTopic[]): string[] {
  const texts = topics.flatMap((topic) => {
    const latest = topic.mirrored.gaps.at(-1)
    if (latest === undefined || missedIn(topic) === 0) return []
    const { partition, startOffset, endOffset } = latest
    const range = `offsets ${startOffset} to ${endOffset - 1} of partition ${partition}`
    return `${topic.name}: the source deleted records before they were copied: ${missedIn(topic)} in all, last the ${range}`
  })
  if (texts.length <= MAX_TEXTS) return texts
  return [...texts.slice(0, MAX_TEXTS), `${texts.length - MAX_TEXTS} more topics missed records`]
}

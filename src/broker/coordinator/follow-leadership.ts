import type { MetadataView, TopicImage } from '../metadata/image.ts'

/** Learns which partitions of an internal topic this broker leads. */
export interface Leadership {
  lead(partition: number, leaderEpoch: number): void
  resign(partition: number, leaderEpoch: number): void
  forget(partition: number): void
}

/** Reports which partitions of the topic this broker leads, now and after each change. */
export function followLeadership(
  metadata: MetadataView,
  topicName: string,
  brokerId: number,
  leadership: Leadership,
): void {
  const follow = (topic: TopicImage) => {
    topic.partitions.forEach(({ leaderId, leaderEpoch }, partition) => {
      if (leaderId === brokerId) leadership.lead(partition, leaderEpoch)
      else leadership.resign(partition, leaderEpoch)
    })
  }
  const existing = metadata.current.topicsByName.get(topicName)
  if (existing !== undefined) follow(existing)
  metadata.subscribe((_image, delta) => {
    for (const topic of delta.deleted) {
      if (topic.name !== topicName) continue
      topic.partitions.forEach((_, partition) => {
        leadership.forget(partition)
      })
    }
    for (const topic of delta.created) if (topic.name === topicName) follow(topic)
    for (const topic of delta.changed) if (topic.name === topicName) follow(topic)
  })
}

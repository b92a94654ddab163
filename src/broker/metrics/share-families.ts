import { errorName } from '#protocol'
import type { BrokerContext } from '../api/request-context.ts'
import { counter, type Family, gauge } from './exposition.ts'

export function shareFamilies({ sharePartitionManager }: BrokerContext): Family[] {
  const { lostCount, waitingDeadLetters } = sharePartitionManager.figures
  return [
    counter(
      'ottla_share_records_lost_total',
      'Records that were removed before a webhook, a subscription or a share group was done with them.',
      [{ value: lostCount }],
    ),
    gauge(
      'ottla_share_dead_letters_waiting',
      'Records that a share group has given up, and whose dead letters cannot be written.',
      waitingDeadLetters.map(({ groupId, topic, partition, count, failure }) => ({
        value: count,
        labels: {
          consumergroup: groupId,
          topic,
          partition,
          dead_letter_topic: failure.topic,
          error: errorName(failure.code),
        },
      })),
    ),
  ]
}

import { useEffect, useState } from 'preact/hooks'
import type { PositionData } from '../../data.ts'
import type { RecordData } from '../../record-data.ts'
import { type Closing, Dialog } from '../dialog.tsx'
import { Text } from '../inputs.tsx'
import { change } from '../loading.ts'
import { notify } from '../notices.tsx'
import { pathOf, placeOf } from '../place.ts'
import { useShownTopic } from './shown-topic.ts'

/** Gets an event with the name of a topic when the visitor has stored a record in it. */
const stores = new EventTarget()

export function recordPlace({ topic, partition, offset }: PositionData): string {
  return placeOf('topics', topic, 'records', partition, offset)
}

export interface RecordDialogProps extends Closing {
  readonly topic: string
  readonly record: RecordData
}

export function Resend({ topic, record, close }: RecordDialogProps) {
  const target = useState(topic)
  const shown = useShownTopic()
  const submit = async () => {
    const path = pathOf('topics', topic, 'records', record.partition, record.offset, 'resend')
    notifyStored(await change<PositionData>(shown(path), { topic: target[0].trim() }))
    close()
  }
  return (
    <Dialog title="Resend the record" action="Send" {...{ submit, close }}>
      <p>
        A new record gets the same key, value and headers, byte for byte. All readers of the topic
        receive it.
      </p>
      <TransactionWarning record={record} />
      <Text label="To the topic" state={target} isRequired />
    </Dialog>
  )
}

export function TransactionWarning({ record: { transaction } }: Pick<RecordDialogProps, 'record'>) {
  if (transaction === undefined) return null
  return <p class="warning">Its transaction is {transaction}; the new record counts in any case.</p>
}

/** Calls `act` each time that the visitor has produced, copied or resent a record to the topic. */
export function useStored(topic: string, act: () => void): void {
  useEffect(() => {
    stores.addEventListener(topic, act)
    return () => stores.removeEventListener(topic, act)
  }, [topic, act])
}

export function notifyStored(stored: PositionData): void {
  stores.dispatchEvent(new Event(stored.topic))
  notify(
    <>
      Stored in {stored.topic}, at{' '}
      <a href={recordPlace(stored)}>
        offset {stored.offset} of partition {stored.partition}
      </a>
      .
    </>,
  )
}

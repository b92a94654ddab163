import { useEffect, useState } from 'preact/hooks'
import type { PositionData, RecordData, SubjectData } from '../../data.ts'
import { type Closing, Dialog } from '../dialog.tsx'
import { Check, Choice, pairsIn, partitionOptions, Text } from '../inputs.tsx'
import { change, useView } from '../loading.ts'
import { notify } from '../notices.tsx'
import { pathOf, placeOf } from '../place.ts'
import type { TopicDialogProps } from './changes.tsx'
import { useShownTopic } from './shown-topic.ts'

const SUBJECTS_REFRESH_MS = 60_000

export function recordPlace({ topic, partition, offset }: PositionData): string {
  return placeOf('topics', topic, 'records', partition, offset)
}

export function Produce({ topic: { name, partitions }, close }: TopicDialogProps) {
  const loaded = useView<readonly SubjectData[]>('schemas', SUBJECTS_REFRESH_MS)
  const keySchema = useSchema('Key', `${name}-key`, loaded.data)
  const valueSchema = useSchema('Value', `${name}-value`, loaded.data)
  const [key, value, headers, partition] = [useState(''), useState(''), useState(''), useState('')]
  const isTombstone = useState(false)
  const submit = async () => {
    const stored = await change<PositionData>(pathOf('topics', name, 'records'), {
      key: key[0] === '' ? null : key[0],
      value: isTombstone[0] ? null : value[0],
      headers: pairsIn(headers[0], 'headers'),
      partition: partition[0] === '' ? null : Number(partition[0]),
      keySchema: keySchema.subject,
      keyMessage: keySchema.message,
      valueSchema: valueSchema.subject,
      valueMessage: valueSchema.message,
    })
    notifyStored(stored)
    close()
  }
  return (
    <Dialog
      title={`Produce to ${name}`}
      action="Send"
      // Sending waits until the subjects are loaded, or the record could lack its schema.
      isDisabled={loaded.data === undefined && loaded.problem === undefined}
      {...{ submit, close }}
    >
      <div class="pair">
        <Text label="Key" state={key} placeholder="none" hint={keySchema.hint} />
        <Choice
          label="Partition"
          state={partition}
          options={partitionOptions(partitions.length, 'by the key')}
        />
      </div>
      {!isTombstone[0] && <Text label="Value" rows={6} state={value} hint={valueSchema.hint} />}
      <Check label="No value (a tombstone)" state={isTombstone} />
      <div class="pair">
        {keySchema.fields}
        {valueSchema.fields}
      </div>
      <Text label="Headers" rows={2} state={headers} hint="One on each line, such as source=shop" />
    </Dialog>
  )
}

/** Chooses a subject, at first the one that the topic's serializers would use. */
function useSchema(part: string, usual: string, subjects: readonly SubjectData[] = []) {
  const [subject, setSubject] = useState('')
  const message = useState('')
  const hasUsual = subjects.some((each) => each.subject === usual)
  useEffect(() => setSubject(hasUsual ? usual : ''), [hasUsual, usual])
  const chosen = subjects.find((each) => each.subject === subject)
  const isProtobuf = chosen?.schemaType === 'PROTOBUF'
  const options = subjects.map((each) => [each.subject, each.subject] as const)
  return {
    subject: chosen?.subject,
    message: (isProtobuf && message[0].trim()) || undefined,
    hint: chosen && `As JSON, for version ${chosen.version} of ${subject}`,
    fields: subjects.length > 0 && (
      <div>
        <Choice
          label={`${part} schema`}
          state={[subject, setSubject]}
          options={[['', 'none'], ...options]}
        />
        {isProtobuf && <Text label={`${part} message`} state={message} placeholder="the first" />}
      </div>
    ),
  }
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
      {record.transaction !== undefined && (
        <p class="warning">
          Its transaction is {record.transaction}; the new record counts in any case.
        </p>
      )}
      <Text label="To the topic" state={target} isRequired />
    </Dialog>
  )
}

function notifyStored(stored: PositionData): void {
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

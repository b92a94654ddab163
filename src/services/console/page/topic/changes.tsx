import { useState } from 'preact/hooks'
import { totalOf } from '../../../../base/total.ts'
import type { OffsetChange, TopicDetails } from '../../data.ts'
import { useDestination } from '../destination.tsx'
import { type Closing, Dialog } from '../dialog.tsx'
import { Choice, type Options, pairsIn, partitionOptions, Text } from '../inputs.tsx'
import { change, request } from '../loading.ts'
import { notify } from '../notices.tsx'
import { Table } from '../parts.tsx'
import { changeQuery, pathOf, placeOf } from '../place.ts'
import { count, formatCount, sumOf } from '../words.ts'
import { useShownTopic } from './shown-topic.ts'

export interface TopicDialogProps extends Closing {
  readonly topic: TopicDetails
}

const TRIM_ENDS: Options = [
  ['time', 'a time'],
  ['offset', 'an offset'],
  ['latest', 'the end (all records)'],
]

export function recordsIn({ partitions }: TopicDetails): number | undefined {
  return totalOf(
    partitions.map(({ startOffset = 0, endOffset }) => endOffset && endOffset - startOffset),
  )
}

export function CreateTopic({ close }: Closing) {
  const [name, partitions, replicas, settings] = [
    useState(''),
    useState(''),
    useState(''),
    useState(''),
  ]
  const numberIn = (text: string) => (text === '' ? undefined : Number(text))
  const submit = async () => {
    const topic = name[0].trim()
    await change('topics', {
      name: topic,
      partitions: numberIn(partitions[0]),
      replicas: numberIn(replicas[0]),
      settings: pairsIn(settings[0], 'settings'),
    })
    notify(`The topic ${topic} is created.`)
    location.hash = placeOf('topics', topic)
  }
  return (
    <Dialog title="Create a topic" action="Create" {...{ submit, close }}>
      <Text
        label="Name"
        state={name}
        isRequired
        hint="Letters, digits, dots, hyphens and underscores"
      />
      <div class="pair">
        <Text label="Partitions" kind="number" min={1} state={partitions} placeholder="default" />
        <Text label="Replicas" kind="number" min={1} state={replicas} placeholder="default" />
      </div>
      <Text
        label="Settings"
        rows={3}
        state={settings}
        hint="One on each line, such as cleanup.policy=compact or retention.ms=3d"
      />
    </Dialog>
  )
}

export function DeleteTopic({ topic, close }: TopicDialogProps) {
  const { name } = topic
  const typed = useState('')
  const shown = useShownTopic()
  const submit = async () => {
    await change(shown(pathOf('topics', name)), {}, 'DELETE')
    notify(`The topic ${name} is deleted.`)
    location.hash = placeOf('topics')
  }
  const records = recordsIn(topic)
  return (
    <Dialog
      title={`Delete ${name}`}
      action="Delete the topic"
      isDestructive
      isDisabled={typed[0].trim() !== name}
      {...{ submit, close }}
    >
      <p class="warning">
        This deletes the topic with its{' '}
        {records === undefined ? 'records' : formatCount(records, 'record')}, and the offsets that
        groups have in it. It cannot be undone.
      </p>
      <Text label="Type the name of the topic to confirm" state={typed} isRequired />
    </Dialog>
  )
}

export function AddPartitions({ topic: { name, partitions }, close }: TopicDialogProps) {
  const total = useState('')
  const shown = useShownTopic()
  const submit = async () => {
    await change(shown(pathOf('topics', name, 'partitions')), { partitions: Number(total[0]) })
    notify(`${name} has ${formatCount(Number(total[0]), 'partition')} now.`)
    close()
  }
  return (
    <Dialog title={`Add partitions to ${name}`} action="Add" isDestructive {...{ submit, close }}>
      <p class="warning">
        Partitions cannot be removed again. New records of a key may go to another partition than
        the old ones, and be read before them.
      </p>
      <Text
        label="Partitions in all"
        hint={`Now ${count(partitions.length)}`}
        kind="number"
        min={partitions.length + 1}
        state={total}
        isRequired
      />
    </Dialog>
  )
}

export function Trim({
  topic,
  close,
  trimmed,
}: TopicDialogProps & { readonly trimmed: () => void }) {
  const path = pathOf('topics', topic.name, 'trim')
  const { fields, to } = useDestination('Delete the records before', TRIM_ENDS)
  const partition = useState('')
  const [plan, setPlan] = useState<readonly OffsetChange[]>()
  const deleted = ({ offset, current = offset }: OffsetChange) => offset - current
  const total = formatCount(sumOf(plan ?? [], deleted), 'record')
  const submit = async () => {
    if (plan === undefined) {
      const query = changeQuery(new URLSearchParams(), { to, partition: partition[0] })
      const changes = await request<OffsetChange[]>(`${path}?${query}`)
      return setPlan(changes.filter((each) => deleted(each) > 0))
    }
    await change(path, { offsets: plan })
    notify(`Deleted ${total} of ${topic.name}.`)
    trimmed()
    close()
  }
  return (
    <Dialog
      title={`Trim ${topic.name}`}
      action={plan === undefined ? 'Preview' : plan.length > 0 ? `Delete ${total}` : undefined}
      isDestructive={plan !== undefined}
      back={plan && (() => setPlan(undefined))}
      {...{ submit, close }}
    >
      {plan === undefined ? (
        <>
          {fields}
          <Choice
            label="Partition"
            state={partition}
            options={partitionOptions(topic.partitions.length, 'all partitions')}
          />
        </>
      ) : (
        <>
          {plan.length > 0 && (
            <p class="warning">This cannot be undone. Groups that have not read them never will.</p>
          )}
          <Table
            rows={plan}
            keyOf={(each) => each.partition}
            empty="There are no records before that."
            columns={[
              { head: 'Partition', cell: (each) => `Partition ${each.partition}` },
              { head: 'Deleted', isNumber: true, cell: (each) => count(deleted(each)) },
              {
                head: 'Kept',
                isNumber: true,
                cell: ({ offset, endOffset }) => count(endOffset - offset),
              },
              { head: 'New start', isNumber: true, cell: ({ offset }) => count(offset) },
            ]}
          />
        </>
      )}
    </Dialog>
  )
}

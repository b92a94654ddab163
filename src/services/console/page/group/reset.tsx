import { useState } from 'preact/hooks'
import type { GroupDetails, ResetData } from '../../data.ts'
import { useDestination } from '../destination.tsx'
import { type Closing, Dialog } from '../dialog.tsx'
import { Choice, type Options, partitionOptions } from '../inputs.tsx'
import { change, request } from '../loading.ts'
import { notify } from '../notices.tsx'
import { Table } from '../parts.tsx'
import { changeQuery, pathOf } from '../place.ts'
import { count, formatCount, sumOf } from '../words.ts'
import { whyBusy } from './members.ts'

const DESTINATIONS: Options = [
  ['earliest', 'the oldest record'],
  ['latest', 'the end'],
  ['time', 'a time'],
  ['offset', 'an offset'],
  ['by', 'some records further or back'],
]

export function ResetOffsets({ group, close }: Closing & { readonly group: GroupDetails }) {
  const { groupId, members, partitions } = group
  const path = pathOf('groups', groupId, 'reset')
  const { fields, to } = useDestination('Move to', DESTINATIONS)
  const [topic, setTopic] = useState('')
  const [partition, setPartition] = useState('')
  const [plan, setPlan] = useState<readonly ResetData[]>()
  const topics = [...new Set(partitions.map((each) => each.topic))]
  const numbers = partitions.filter((each) => each.topic === topic).map((each) => each.partition)
  const chooseTopic = (chosen: string) => {
    setTopic(chosen)
    setPartition('')
  }
  const submit = async () => {
    if (plan === undefined) {
      return setPlan(
        await request<ResetData[]>(
          `${path}?${changeQuery(new URLSearchParams(), { to, topic, partition })}`,
        ),
      )
    }
    await change(path, { offsets: plan })
    notify(`The offsets of ${groupId} are reset.`)
    close()
  }
  return (
    <Dialog
      title={`Reset the offsets of ${groupId}`}
      action={plan === undefined ? 'Preview' : `Reset ${formatCount(plan.length, 'offset')}`}
      isDestructive={plan !== undefined}
      isDisabled={plan !== undefined && (plan.length === 0 || members.length > 0)}
      back={plan && (() => setPlan(undefined))}
      {...{ submit, close }}
    >
      {members.length > 0 && <p class="warning">{whyBusy(group, 'Offsets can be reset')}</p>}
      {plan === undefined ? (
        <>
          {fields}
          <div class="pair">
            <Choice
              label="Topic"
              state={[topic, chooseTopic]}
              options={[['', 'all topics'], ...topics.map((each) => [each, each] as const)]}
            />
            {topic !== '' && (
              <Choice
                label="Partition"
                state={[partition, setPartition]}
                options={partitionOptions(Math.max(...numbers) + 1, 'all partitions')}
              />
            )}
          </div>
        </>
      ) : (
        <Preview plan={plan} />
      )}
    </Dialog>
  )
}

function Preview({ plan }: { readonly plan: readonly ResetData[] }) {
  const again = sumOf(plan, ({ distance }) => Math.max(0, -distance))
  const skipped = sumOf(plan, ({ distance }) => Math.max(0, distance))
  const unread = plan.filter(({ current }) => current === undefined).length
  return (
    <>
      <p>
        The group will read <strong>{formatCount(again, 'record')} again</strong> and{' '}
        <strong>skip {count(skipped)}</strong>.
        {unread > 0 &&
          ` It has no offset in ${formatCount(unread, 'partition')}, where this counts from the oldest record.`}
      </p>
      <Table
        rows={plan}
        keyOf={({ topic, partition }) => `${topic} ${partition}`}
        empty="The group has no offsets to move."
        columns={[
          { head: 'Partition', cell: ({ topic, partition }) => `${topic}-${partition}` },
          { head: 'Now', isNumber: true, cell: ({ current }) => count(current) },
          { head: 'Then', isNumber: true, cell: ({ offset }) => count(offset) },
          {
            head: 'Lag then',
            isNumber: true,
            cell: ({ offset, endOffset }) => count(endOffset - offset),
          },
        ]}
      />
    </>
  )
}

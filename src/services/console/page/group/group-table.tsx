import type { GroupData } from '../../data.ts'
import { Table } from '../parts.tsx'
import { placeOf } from '../place.ts'
import { count, duration } from '../words.ts'

interface GroupTableProps {
  readonly groups: readonly GroupData[]
  readonly empty: string
}

export function GroupTable({ groups, empty }: GroupTableProps) {
  const inSeconds = {
    head: 'Behind by',
    isNumber: true,
    cell: ({ lagSeconds }: GroupData) => duration(lagSeconds),
  }
  return (
    <Table
      rows={groups}
      keyOf={({ groupId }) => groupId}
      empty={empty}
      columns={[
        {
          head: 'Group',
          cell: ({ groupId }) => <a href={placeOf('groups', groupId)}>{groupId}</a>,
        },
        { head: 'State', isPlain: true, cell: ({ state }) => <State state={state} /> },
        { head: 'Type', cell: ({ type }) => type.toLowerCase() },
        { head: 'Members', isNumber: true, cell: ({ members }) => count(members) },
        { head: 'Lag', isNumber: true, cell: ({ lag }) => count(lag) },
        ...(groups.some(({ lagSeconds }) => lagSeconds !== undefined) ? [inSeconds] : []),
      ]}
    />
  )
}

export function State({ state }: { readonly state: string }) {
  const mood = state === 'Stable' ? 'good' : /rebalanc|assigning|reconciling/i.test(state) && 'busy'
  return <span class={`tag ${mood || ''}`}>{state}</span>
}

import { useView } from './loading.ts'
import { Table, WhenLoaded } from './parts.tsx'
import { placeOf } from './place.ts'
import { count } from './words.ts'

export function Groups() {
  return (
    <WhenLoaded loaded={useView('groups')}>
      {(groups) => (
        <Table
          rows={groups}
          keyOf={({ groupId }) => groupId}
          empty="There are no groups yet."
          columns={[
            {
              head: 'Group',
              cell: ({ groupId }) => <a href={placeOf('groups', groupId)}>{groupId}</a>,
            },
            { head: 'Type', cell: ({ type }) => type.toLowerCase() },
            { head: 'State', cell: ({ state }) => <State state={state} /> },
            { head: 'Members', isNumber: true, cell: ({ members }) => count(members) },
            { head: 'Lag', isNumber: true, cell: ({ lag }) => count(lag) },
          ]}
        />
      )}
    </WhenLoaded>
  )
}

export function State({ state }: { readonly state: string }) {
  const mood = state === 'Stable' ? 'good' : /rebalanc|assigning|reconciling/i.test(state) && 'busy'
  return <span class={`tag ${mood || ''}`}>{state}</span>
}

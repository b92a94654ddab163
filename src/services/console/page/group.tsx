import { State } from './groups.tsx'
import { useView } from './loading.ts'
import { Facts, Table, WhenLoaded } from './parts.tsx'
import { placeOf } from './place.ts'
import { count } from './words.ts'

export function Group({ id }: { readonly id: string }) {
  return (
    <WhenLoaded loaded={useView(`groups/${encodeURIComponent(id)}`)}>
      {({ state, assignor, coordinator, members, partitions }) => (
        <>
          <h1>{id}</h1>
          <Facts
            of={{
              State: <State state={state} />,
              Lag: count(partitions.reduce((sum, { lag = 0 }) => sum + lag, 0)),
              Assignor: assignor || '–',
              Coordinator: coordinator,
            }}
          />
          <h2>Progress</h2>
          <Table
            rows={partitions}
            keyOf={({ topic, partition }) => `${topic} ${partition}`}
            empty="The group has not read anything yet."
            columns={[
              {
                head: 'Topic',
                cell: ({ topic }) => <a href={placeOf('topics', topic)}>{topic}</a>,
              },
              { head: 'Partition', isNumber: true, cell: ({ partition }) => partition },
              {
                head: 'Committed',
                isNumber: true,
                cell: ({ committedOffset }) => count(committedOffset),
              },
              { head: 'End offset', isNumber: true, cell: ({ endOffset }) => count(endOffset) },
              { head: 'Lag', isNumber: true, cell: ({ lag }) => count(lag) },
              {
                head: 'Read by',
                cell: ({ readBy }) => readBy.join(', ') || <span class="dim">nobody</span>,
              },
            ]}
          />
          <h2>Members</h2>
          <Table
            rows={members}
            keyOf={({ memberId }) => memberId}
            empty="Nobody is connected."
            columns={[
              { head: 'Client', cell: ({ clientId }) => clientId },
              { head: 'Host', cell: ({ host }) => host },
              { head: 'Partitions', isNumber: true, cell: (member) => count(member.partitions) },
              { head: 'Member id', cell: ({ memberId }) => <span class="dim">{memberId}</span> },
            ]}
          />
        </>
      )}
    </WhenLoaded>
  )
}

import { useEffect, useState } from 'preact/hooks'
import type { GroupDetails, MemberData } from '../../data.ts'
import { Chart } from '../chart.tsx'
import { Opener } from '../dialog.tsx'
import { useView } from '../loading.ts'
import { Facts, Heading, Table, Trouble, WhenLoaded } from '../parts.tsx'
import { pathOf, placeOf } from '../place.ts'
import { amount, count, duration } from '../words.ts'
import { DeleteGroup } from './delete.tsx'
import { State } from './group-table.tsx'
import { extendHistory, type History } from './history.ts'
import { NextRecord } from './next-record.tsx'
import { ResetOffsets } from './reset.tsx'

export function Group({ id }: { readonly id: string }) {
  const loaded = useView<GroupDetails>(pathOf('groups', id))
  const { data } = loaded
  return (
    <>
      <Heading title={id}>
        {data !== undefined && (
          <Opener label="Reset offsets">
            {(close) => <ResetOffsets group={data} close={close} />}
          </Opener>
        )}
        {data !== undefined && <DeleteGroup group={data} />}
      </Heading>
      <WhenLoaded loaded={loaded}>
        {(group) => (
          <>
            <Trouble problem={group.problem} />
            <Facts
              of={{
                State: <State state={group.state} />,
                ...(group.connector !== undefined && {
                  Connector: <a href={placeOf('connectors', group.connector)}>{group.connector}</a>,
                }),
                Lag: count(group.lag),
                'Behind by': duration(group.lagSeconds),
                Assignor: group.assignor || '–',
                Coordinator: group.coordinator,
              }}
            />
            <Charts group={group} />
            <h2>Progress</h2>
            <Progress group={group} />
            <h2>Members</h2>
            <Members members={group.members} />
          </>
        )}
      </WhenLoaded>
    </>
  )
}

function Charts({ group }: { readonly group: GroupDetails }) {
  const [history, setHistory] = useState<History>({ lag: [], rate: [] })
  useEffect(() => setHistory((before) => extendHistory(before, group)), [group])
  const waiting = 'Measured while this page is open …'
  return (
    <div class="charts">
      <Chart
        title="Lag in seconds"
        points={history.lag}
        format={(seconds) => `${seconds < 100 ? amount(seconds) : count(Math.round(seconds))} s`}
        waiting={group.lagSeconds === undefined ? 'Not known.' : waiting}
      />
      <Chart title="Committed per second" points={history.rate} format={amount} waiting={waiting} />
    </div>
  )
}

function Progress({ group }: { readonly group: GroupDetails }) {
  return (
    <Table
      rows={group.partitions.toSorted((one, other) => Number(other.isStuck) - Number(one.isStuck))}
      keyOf={({ topic, partition }) => `${topic} ${partition}`}
      empty="The group has not read anything yet."
      columns={[
        {
          head: 'Topic',
          cell: ({ topic, isStuck }) => (
            <>
              <a href={placeOf('topics', topic)}>{topic}</a>{' '}
              {isStuck && <span class="tag bad">stuck</span>}
            </>
          ),
        },
        { head: 'Partition', isNumber: true, cell: ({ partition }) => partition },
        {
          head: 'Committed',
          isNumber: true,
          cell: ({ committedOffset }) => count(committedOffset),
        },
        { head: 'End offset', isNumber: true, cell: ({ endOffset }) => count(endOffset) },
        { head: 'Lag', isNumber: true, cell: ({ lag }) => count(lag) },
        { head: 'Behind by', isNumber: true, cell: ({ lagSeconds }) => duration(lagSeconds) },
        { head: 'Next', cell: (progress) => <NextRecord {...{ group, progress }} /> },
        {
          head: 'Read by',
          cell: ({ readBy }) => readBy.join(', ') || <span class="dim">nobody</span>,
        },
      ]}
    />
  )
}

function Members({ members }: { readonly members: readonly MemberData[] }) {
  return (
    <Table
      rows={members}
      keyOf={({ memberId }) => memberId}
      empty="Nobody is connected."
      columns={[
        { head: 'Client', cell: ({ clientId }) => clientId },
        { head: 'Host', cell: ({ host }) => host },
        { head: 'Partitions', isNumber: true, cell: ({ partitions }) => count(partitions) },
        { head: 'Member id', cell: ({ memberId }) => <span class="dim">{memberId}</span> },
      ]}
    />
  )
}

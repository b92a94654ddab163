import { useState } from 'preact/hooks'
import { totalOf } from '../../../../base/total.ts'
import type { GroupData, PartitionData, RateData, TopicDetails } from '../../data.ts'
import { Chart } from '../chart.tsx'
import { Opener } from '../dialog.tsx'
import { GroupTable } from '../group/group-table.tsx'
import { type Options, Select } from '../inputs.tsx'
import { useView } from '../loading.ts'
import { Facts, Heading, Table, Trouble, WhenLoaded } from '../parts.tsx'
import { ask, changeQuery, pathOf, placeOf } from '../place.ts'
import { sqlPlaceOf } from '../sql/preview-query.ts'
import { amount, count, size } from '../words.ts'
import { Analysis } from './analysis.tsx'
import { AddPartitions, DeleteTopic, recordsIn, Trim } from './changes.tsx'
import { Clients } from './clients.tsx'
import { Keys } from './keys.tsx'
import { Produce } from './produce.tsx'
import { Records } from './records.tsx'
import { Settings } from './settings.tsx'
import { ShownTopicId } from './shown-topic.ts'

interface TopicProps {
  readonly name: string
  readonly tab: string
  readonly query: URLSearchParams
}

const TABS = ['records', 'keys', 'rate', 'clients', 'groups', 'partitions', 'analysis', 'settings']
const SPANS: Options = [
  ['5', 'last 5 minutes'],
  ['60', 'last hour'],
  ['1440', 'last day'],
  ['10080', 'last week'],
]
const RATE_REFRESH_MS = 10_000

export function Topic({ name, tab, query }: TopicProps) {
  const { data: topic, problem } = useView<TopicDetails>(pathOf('topics', name))
  const [trims, setTrims] = useState(0)
  const { partitions = [], settings = [] } = topic ?? {}
  if (topic === undefined && problem !== undefined) {
    return (
      <>
        <Heading title={name} />
        <Trouble problem={problem} />
      </>
    )
  }
  return (
    <ShownTopicId.Provider value={topic?.topicId}>
      <Heading title={name}>
        {topic?.owner && <span class="tag">state of {topic.owner}</span>}
        {topic?.isInternal === false && (
          <a class="button" href={sqlPlaceOf(name)}>
            Query with SQL
          </a>
        )}
        {topic?.isInternal === false && (
          <Buttons topic={topic} trimmed={() => setTrims(trims + 1)} />
        )}
      </Heading>
      <Trouble problem={problem} />
      <Facts
        of={{
          Records: count(topic && recordsIn(topic)),
          Size: size(topic && totalOf(partitions.map(({ bytes }) => bytes))),
          Partitions: count(topic && partitions.length),
          Replicas: count(partitions[0]?.replicas.length),
          Cleanup: settings.find((setting) => setting.name === 'cleanup.policy')?.value ?? '–',
        }}
      />
      <nav class="tabs" aria-label={name}>
        {TABS.map((each) => (
          <a
            key={each}
            href={placeOf('topics', name, each)}
            aria-current={each === tab ? 'page' : undefined}
          >
            {each}
          </a>
        ))}
      </nav>
      {tab === 'records' && <Records key={trims} topic={name} details={topic} query={query} />}
      {tab === 'keys' && topic !== undefined && <Keys topic={topic} query={query} />}
      {tab === 'rate' && <Rate name={name} query={query} />}
      {tab === 'clients' && <Clients name={name} />}
      {tab === 'groups' && <Groups name={name} />}
      {tab === 'partitions' && topic !== undefined && <Partitions topic={topic} />}
      {tab === 'analysis' && <Analysis name={name} />}
      {tab === 'settings' && topic !== undefined && <Settings topic={topic} />}
    </ShownTopicId.Provider>
  )
}

function Buttons({
  topic,
  trimmed,
}: {
  readonly topic: TopicDetails
  readonly trimmed: () => void
}) {
  return (
    <>
      <Opener label="Produce" look="primary">
        {(close) => <Produce topic={topic} close={close} />}
      </Opener>
      <Opener label="Trim">
        {(close) => <Trim topic={topic} close={close} trimmed={trimmed} />}
      </Opener>
      <Opener label="Delete" look="danger">
        {(close) => <DeleteTopic topic={topic} close={close} />}
      </Opener>
    </>
  )
}

function Rate({ name, query }: Omit<TopicProps, 'tab'>) {
  const minutes = query.get('minutes') ?? '60'
  const path = `${pathOf('topics', name, 'rate')}?${new URLSearchParams({ minutes })}`
  return (
    <>
      <div class="tools">
        <Select
          aria-label="Time span"
          options={SPANS}
          state={[minutes, (chosen) => ask(changeQuery(query, { minutes: chosen }))]}
        />
        <span class="dim">By the timestamps of the records that the topic still has.</span>
      </div>
      <WhenLoaded loaded={useView<RateData>(path, RATE_REFRESH_MS)}>
        {({ points }) => <Chart title="Records per second" points={points} format={amount} />}
      </WhenLoaded>
    </>
  )
}

function Groups({ name }: { readonly name: string }) {
  const loaded = useView<readonly GroupData[]>(pathOf('topics', name, 'groups'))
  const none = loaded.gaps?.length ? 'No group is known.' : 'No group reads this topic.'
  return (
    <WhenLoaded loaded={loaded}>
      {(groups) => <GroupTable groups={groups} empty={none} />}
    </WhenLoaded>
  )
}

function Partitions({ topic }: { readonly topic: TopicDetails }) {
  const minimum = topic.settings.find(({ name }) => name === 'min.insync.replicas')
  return (
    <>
      <Table
        rows={topic.partitions}
        keyOf={({ partition }) => partition}
        empty="No partitions"
        columns={[
          {
            head: 'Partition',
            cell: ({ partition }) => (
              <a href={`${placeOf('topics', topic.name)}?partition=${partition}`}>
                Partition {partition}
              </a>
            ),
          },
          { head: 'Leader', cell: leaderOf },
          { head: 'Replicas', cell: ({ replicas }) => replicas.join(', ') },
          { head: 'In sync', cell: (each) => inSyncOf(each, Number(minimum?.value)) },
          { head: 'Start offset', isNumber: true, cell: ({ startOffset }) => count(startOffset) },
          { head: 'End offset', isNumber: true, cell: ({ endOffset }) => count(endOffset) },
          { head: 'Size', isNumber: true, cell: ({ bytes }) => size(bytes) },
        ]}
      />
      {!topic.isInternal && (
        <div class="pager">
          <Opener label="Add partitions">
            {(close) => <AddPartitions topic={topic} close={close} />}
          </Opener>
        </div>
      )}
    </>
  )
}

function leaderOf({ leader, endOffset }: PartitionData) {
  if (endOffset !== undefined) return leader
  return <span class="tag bad">{leader < 0 ? 'none' : `${leader} does not answer`}</span>
}

function inSyncOf({ inSync, replicas }: PartitionData, minimum: number) {
  if (inSync.length === replicas.length) return inSync.join(', ')
  if (inSync.length > 0 && inSync.length < minimum) {
    return <span class="tag bad">{inSync.join(', ')}: below min.insync.replicas</span>
  }
  return <span class="tag busy">{inSync.join(', ') || 'none'}</span>
}

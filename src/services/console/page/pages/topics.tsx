import type { TopicData, TopicSize } from '../../data.ts'
import { Opener } from '../dialog.tsx'
import { Check, Finder, makeTextFilter } from '../inputs.tsx'
import { useView } from '../loading.ts'
import { Heading, Table, usePaging, WhenLoaded } from '../parts.tsx'
import { ask, changeQuery, type PageAddress, placeOf } from '../place.ts'
import { CreateTopic } from '../topic/changes.tsx'
import { RecordPage } from '../topic/record.tsx'
import { Topic } from '../topic/topic.tsx'
import { count, formatCount, size } from '../words.ts'

export function Page({ parts: [name, tab = 'records', partition, offset], query }: PageAddress) {
  if (name === undefined) return <Topics query={query} />
  if (partition === undefined || offset === undefined) {
    return <Topic key={name} name={name} tab={tab} query={query} />
  }
  return <RecordPage topic={name} partition={partition} offset={offset} />
}

function Topics({ query }: Pick<PageAddress, 'query'>) {
  const loaded = useView<readonly TopicData[]>('topics?records=false')
  const isFound = makeTextFilter(query)
  const showsInternal = query.has('internal')
  const showInternal = (isOn: boolean) =>
    ask(changeQuery(query, { internal: isOn ? 'true' : '' }), 'replaceState')
  const topics = (loaded.data ?? []).filter(
    ({ name, isInternal }) => isFound(name) && (showsInternal || !isInternal),
  )
  return (
    <>
      <Heading title="Topics">
        <Opener label="Create a topic" look="primary">
          {(close) => <CreateTopic close={close} />}
        </Opener>
      </Heading>
      <div class="tools">
        <Finder label="Find a topic" query={query} />
        <Check label="internal" state={[showsInternal, showInternal]} />
        <span class="aside">{loaded.data && formatCount(topics.length, 'topic')}</span>
      </div>
      <WhenLoaded loaded={loaded}>
        {() => <TopicTable topics={topics} search={query.get('search') ?? ''} />}
      </WhenLoaded>
    </>
  )
}

/** The table of topics. It asks only for the sizes of the topics on its current page. */
function TopicTable({
  topics,
  search,
}: {
  readonly topics: readonly TopicData[]
  readonly search: string
}) {
  const { shown, pager } = usePaging(topics, search)
  const names = new URLSearchParams(shown.map(({ name }) => ['topic', name]))
  const { data = [] } = useView<readonly TopicSize[]>(
    shown.length === 0 ? undefined : `topic-sizes?${names}`,
  )
  const sizes = new Map(data.map((each) => [each.name, each]))
  const none = (
    <>
      There are no topics yet. A producer creates one by writing to it, and so does{' '}
      <code>ottla topic create orders</code>.
    </>
  )
  return (
    <>
      <Table
        rows={shown}
        keyOf={({ name }) => name}
        empty={search === '' ? none : `No topic has “${search}” in its name.`}
        columns={[
          {
            head: 'Topic',
            cell: (topic) => (
              <>
                <a href={placeOf('topics', topic.name)}>{topic.name}</a>{' '}
                {topic.owner && <span class="tag">state of {topic.owner}</span>}{' '}
                <Trouble topic={topic} />
              </>
            ),
          },
          { head: 'Records', isNumber: true, cell: ({ name }) => count(sizes.get(name)?.records) },
          { head: 'Size', isNumber: true, cell: ({ name }) => size(sizes.get(name)?.bytes) },
          { head: 'Partitions', isNumber: true, cell: ({ partitions }) => count(partitions) },
          { head: 'Replicas', isNumber: true, cell: ({ replicas }) => count(replicas) },
        ]}
      />
      {pager}
    </>
  )
}

function Trouble({ topic }: { readonly topic: TopicData }) {
  if (topic.leaderless > 0) return <span class="tag bad">{topic.leaderless} without a leader</span>
  if (topic.underReplicated === 0) return null
  return <span class="tag busy">{topic.underReplicated} not in sync</span>
}

import { useState } from 'preact/hooks'
import type { TopicData } from '../data.ts'
import { useView } from './loading.ts'
import { Table, WhenLoaded } from './parts.tsx'
import { placeOf } from './place.ts'
import { count, counted } from './words.ts'

export function Topics() {
  const [search, setSearch] = useState('')
  const [showsInternal, setShowsInternal] = useState(false)
  const isShown = ({ name, isInternal }: TopicData) =>
    name.includes(search.trim()) && (showsInternal || !isInternal)
  return (
    <WhenLoaded loaded={useView('topics')}>
      {(topics) => (
        <>
          <div class="tools">
            <input
              type="search"
              placeholder="Find a topic"
              aria-label="Find a topic"
              value={search}
              onInput={(event) => setSearch(event.currentTarget.value)}
            />
            <label>
              <input
                type="checkbox"
                checked={showsInternal}
                onInput={(event) => setShowsInternal(event.currentTarget.checked)}
              />
              internal
            </label>
            <span class="aside">{counted(topics.filter(isShown).length, 'topic')}</span>
          </div>
          <Table
            rows={topics.filter(isShown)}
            keyOf={({ name }) => name}
            empty={
              search === '' ? (
                <>
                  There are no topics yet. A producer creates one by writing to it, and so does{' '}
                  <code>ottla topic create orders</code>.
                </>
              ) : (
                `No topic has “${search}” in its name.`
              )
            }
            columns={[
              { head: 'Topic', cell: ({ name }) => <a href={placeOf('topics', name)}>{name}</a> },
              { head: '', cell: (topic) => <Trouble topic={topic} /> },
              { head: 'Records', isNumber: true, cell: ({ records }) => count(records) },
              { head: 'Partitions', isNumber: true, cell: ({ partitions }) => count(partitions) },
              { head: 'Replicas', isNumber: true, cell: ({ replicas }) => count(replicas) },
            ]}
          />
        </>
      )}
    </WhenLoaded>
  )
}

function Trouble({ topic }: { readonly topic: TopicData }) {
  if (topic.leaderless > 0) return <span class="tag bad">{topic.leaderless} without a leader</span>
  if (topic.underReplicated === 0) return null
  return <span class="tag busy">{topic.underReplicated} not in sync</span>
}

import type { QueryData, QueryOutcome } from '../../../sql/data.ts'
import { Confirm } from '../confirm.tsx'
import { Opener, useKeptForDialog } from '../dialog.tsx'
import { CreateQuery, EditQuery } from '../forms/query.tsx'
import { useView } from '../loading.ts'
import { Facts, Table, WhenLoaded } from '../parts.tsx'
import { pathOf, placeOf } from '../place.ts'
import { ServiceButtons } from '../service.tsx'
import { count, size, zonedTime } from '../words.ts'
import { WorkNotices } from '../work-notices.tsx'

const TAG_CLASSES: Readonly<Record<QueryData['state'], string>> = {
  running: 'good',
  starting: 'busy',
  stopping: 'busy',
  retrying: 'bad',
  unassigned: 'bad',
  stopped: '',
  finished: '',
}

export function Queries() {
  const counted = (head: string, name: keyof QueryData['counts']) => ({
    head,
    isNumber: true,
    cell: ({ counts }: QueryData) => count(counts[name]),
  })
  const list = (
    <WhenLoaded loaded={useView<readonly QueryData[]>('queries')}>
      {(queries) => (
        <Table
          rows={queries}
          keyOf={({ name }) => name}
          empty="There are no continuous queries yet. Such a query writes its results to a topic as records arrive."
          columns={[
            {
              head: 'Query',
              cell: ({ name }) => <a href={placeOf('sql', 'queries', name)}>{name}</a>,
            },
            { head: 'State', cell: stateOf },
            { head: 'Node', cell: ({ node }) => node ?? '–' },
            { head: 'Watermark', cell: watermarkOf },
            { head: 'Lag', isNumber: true, cell: ({ lag }) => count(lag ?? undefined) },
            counted('Read', 'read'),
            counted('Written', 'written'),
            counted('Late', 'late'),
            counted('Unreadable', 'unreadable'),
          ]}
        />
      )}
    </WhenLoaded>
  )
  return (
    <>
      <div class="tools">
        <CreateQueryButton />
      </div>
      {list}
    </>
  )
}

/** `script` is what the form is filled with. */
export function CreateQueryButton(props: { readonly script?: string }) {
  return (
    <ServiceButtons service="sql">
      <Opener label="Create a continuous query" look="primary">
        {(close) => <CreateQuery close={close} {...props} />}
      </Opener>
    </ServiceButtons>
  )
}

export function Query({ name }: { readonly name: string }) {
  const loaded = useView<readonly QueryData[]>('queries')
  const query = useKeptForDialog(loaded.data?.find((each) => each.name === name))
  return (
    <WhenLoaded loaded={loaded}>
      {() => {
        if (query === undefined) return <p class="empty">There is no query “{name}”.</p>
        return <Details query={query} />
      }}
    </WhenLoaded>
  )
}

function Details({ query }: { readonly query: QueryData }) {
  const { state, lastError, counts, heldBy, lastUnreadable } = query
  const links = (topics: readonly string[]) =>
    topics.map((topic, at) => [at > 0 && ', ', <a href={placeOf('topics', topic)}>{topic}</a>])
  return (
    <>
      <h2>{query.name}</h2>
      <div class="tools">
        <ServiceButtons service="sql">
          <Buttons query={query} />
        </ServiceButtons>
      </div>
      <WorkNotices of={query.notices} />
      <Facts
        of={{
          State: stateOf(query),
          Node: query.node ?? '–',
          Watermark: watermarkOf(query),
          ...(heldBy === null ? {} : { 'Held back by': heldBy }),
          Lag: count(query.lag ?? undefined),
          'Size of its state': size(query.stateBytes ?? undefined),
          Restarts: count(query.restarts),
          Creator: query.creator ?? '–',
        }}
      />
      <Facts
        of={{
          Read: [count(counts.read), ' from ', links(query.reads)],
          Written: [count(counts.written), ' to ', links(query.writes)],
          Late: count(counts.late),
          Unreadable: count(counts.unreadable),
        }}
      />
      {state === 'stopped' && query.warning !== null && <p class="warning">{query.warning}</p>}
      {lastUnreadable !== null && <p class="warning">Last unreadable: {lastUnreadable}</p>}
      {lastError !== null && state !== 'retrying' && (
        <p class="warning">
          Last error, at {zonedTime(lastError.time)}: {lastError.message}
        </p>
      )}
      <pre class="schema">{query.sql}</pre>
    </>
  )
}

function Buttons({ query }: { readonly query: QueryData }) {
  const { name, state } = query
  const path = pathOf('queries', name)
  const stopped = (outcome: QueryOutcome) =>
    outcome.state === 'stopped'
      ? `${name} is stopped.`
      : `${name} is told to stop, but has not yet.`
  return (
    <>
      <Opener label="Edit the script">
        {(close) => <EditQuery query={query} close={close} />}
      </Opener>
      {state !== 'stopped' && state !== 'stopping' && (
        <Confirm verb="Stop" what={name} request={[`${path}/stop`, {}]} done={stopped}>
          It keeps its position and its state. New records wait, for as long as their topics keep
          them.
        </Confirm>
      )}
      {(state === 'stopped' || state === 'retrying' || state === 'finished') && (
        <Confirm
          verb="Start"
          what={name}
          request={[`${path}/start`, {}]}
          done={`${name} is starting.`}
        >
          It goes on from its position, with its state.
        </Confirm>
      )}
      <Confirm
        verb="Delete"
        what={name}
        request={[path, {}, 'DELETE']}
        done={`The query ${name} is deleted.`}
        next={placeOf('sql', 'queries')}
      >
        Its script, its position and its state are lost. The topics that it has written stay.
      </Confirm>
    </>
  )
}

function stateOf({ state, problem }: QueryData) {
  if (problem !== null) return <span class="tag busy">held up</span>
  return <span class={`tag ${TAG_CLASSES[state]}`}>{state}</span>
}

function watermarkOf({ watermark }: QueryData): string {
  return watermark === null ? '–' : zonedTime(watermark)
}

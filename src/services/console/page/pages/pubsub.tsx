import type { PubSubRow } from '../../../listings.ts'
import { Heading } from '../parts.tsx'
import { type PageAddress, placeOf } from '../place.ts'
import { ServiceList, WithService } from '../service.tsx'
import { count } from '../words.ts'

export function Page({ query }: PageAddress) {
  return (
    <>
      <Heading title="Pub/Sub subscriptions" />
      <WithService service="pubsub" title="the Pub/Sub gateway">
        <ServiceList<PubSubRow>
          path="pubsub"
          noun="subscription"
          query={query}
          keyOf={({ name }) => name}
          empty="There are no subscriptions yet. A client of Pub/Sub creates them."
          columns={[
            { head: 'Subscription', cell: nameOf },
            { head: 'Project', cell: ({ name }) => name.split('/')[1] },
            { head: 'Topic', cell: ({ topic }) => <a href={placeOf('topics', topic)}>{topic}</a> },
            { head: 'Delivery', cell: deliveryOf },
            { head: 'Filter', cell: ({ filter }) => (filter === '' ? '–' : <code>{filter}</code>) },
            { head: 'Backlog', isNumber: true, cell: ({ backlog }) => count(backlog) },
          ]}
        />
      </WithService>
    </>
  )
}

function nameOf({ name, group, isDetached }: PubSubRow) {
  const id = name.split('/')[3]
  return isDetached ? id : <a href={placeOf('groups', group)}>{id}</a>
}

function deliveryOf({ pushOrigin, isDetached, problem }: PubSubRow) {
  if (isDetached) return <span class="tag">detached</span>
  if (problem !== null) return [<span class="tag bad">held up</span>, ' ', problem]
  return pushOrigin === null ? 'pull' : `push to ${pushOrigin}`
}

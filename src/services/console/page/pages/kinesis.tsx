import type { StreamRow } from '../../../listings.ts'
import { Heading } from '../parts.tsx'
import { type PageAddress, placeOf } from '../place.ts'
import { ServiceList, WithService } from '../service.tsx'
import { count } from '../words.ts'

export function Page({ query }: PageAddress) {
  return (
    <>
      <Heading title="Kinesis streams" />
      <WithService service="kinesis" title="the Kinesis gateway">
        <ServiceList<StreamRow>
          path="kinesis"
          noun="stream"
          query={query}
          keyOf={({ name }) => name}
          empty="There are no streams yet."
          columns={[
            { head: 'Stream', cell: ({ name }) => <a href={placeOf('topics', name)}>{name}</a> },
            {
              head: 'Mode',
              cell: ({ isOnDemand }) => (
                <span class="tag">{isOnDemand ? 'on demand' : 'provisioned'}</span>
              ),
            },
            { head: 'Registered consumers', cell: ({ consumers }) => consumers.join(', ') || '–' },
            { head: 'Open shards', isNumber: true, cell: ({ openShards }) => count(openShards) },
            { head: 'Closed shards', isNumber: true, cell: (row) => count(row.closedShards) },
          ]}
        />
        <p class="dim">Every topic is a stream. Its page has its records and its clients.</p>
      </WithService>
    </>
  )
}

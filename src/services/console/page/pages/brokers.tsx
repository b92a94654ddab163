import { partitionName } from '../../../../base/partition-key.ts'
import type { BrokersData } from '../../data.ts'
import { useView } from '../loading.ts'
import { Facts, Heading, Table, WhenLoaded } from '../parts.tsx'
import { placeOf } from '../place.ts'
import { count, size } from '../words.ts'

export function Page() {
  return (
    <>
      <Heading title="Brokers" />
      <WhenLoaded loaded={useView<BrokersData>('cluster')}>
        {({ clusterId, brokers, unavailable, lacking, underReplicated }) => (
          <>
            <Facts of={{ Cluster: clusterId }} />
            <Table
              rows={[...brokers, ...unavailable].sort((one, other) => one.id - other.id)}
              keyOf={({ id }) => id}
              empty="No broker is available."
              columns={[
                {
                  head: 'Broker',
                  cell: ({ id, isController }) => (
                    <>
                      Broker {id} {isController && <span class="tag">controller</span>}
                      {unavailable.some((each) => each.id === id) && (
                        <span class="tag bad">not available</span>
                      )}
                    </>
                  ),
                },
                { head: 'Address', cell: ({ address }) => address || '–' },
                { head: 'Rack', cell: ({ rack }) => rack ?? '–' },
                { head: 'Leads', isNumber: true, cell: ({ leads }) => count(leads) },
                { head: 'Replicas', isNumber: true, cell: ({ replicas }) => count(replicas) },
                { head: 'Size', isNumber: true, cell: ({ bytes }) => size(bytes) },
              ]}
            />
            {lacking.length > 0 && <Lacking {...{ lacking, underReplicated }} />}
          </>
        )}
      </WhenLoaded>
    </>
  )
}

function Lacking({ lacking, underReplicated }: Pick<BrokersData, 'lacking' | 'underReplicated'>) {
  return (
    <>
      <h2>Partitions that lack a replica</h2>
      {underReplicated > lacking.length && (
        <p class="dim">
          The first {count(lacking.length)} of {count(underReplicated)}.
        </p>
      )}
      <Table
        rows={lacking}
        keyOf={({ topic, partition }) => partitionName(topic, partition)}
        empty=""
        columns={[
          {
            head: 'Partition',
            cell: ({ topic, partition, hasLeader }) => (
              <>
                <a href={placeOf('topics', topic, 'partitions')}>
                  {partitionName(topic, partition)}
                </a>{' '}
                {!hasLeader && <span class="tag bad">no leader</span>}
              </>
            ),
          },
          { head: 'Not in sync on broker', cell: ({ missing }) => missing.join(', ') },
        ]}
      />
    </>
  )
}

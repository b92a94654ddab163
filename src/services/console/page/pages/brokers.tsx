import type { ClusterData } from '../../data.ts'
import { useView } from '../loading.ts'
import { Facts, Heading, Table, WhenLoaded } from '../parts.tsx'
import { count, size } from '../words.ts'

export function Page() {
  return (
    <>
      <Heading title="Brokers" />
      <WhenLoaded loaded={useView<ClusterData>('cluster')}>
        {({ clusterId, brokers, unavailable }) => (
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
          </>
        )}
      </WhenLoaded>
    </>
  )
}

import { useView } from './loading.ts'
import { Facts, Table, WhenLoaded } from './parts.tsx'
import { count, size } from './words.ts'

export function Brokers() {
  return (
    <WhenLoaded loaded={useView('cluster')}>
      {({ clusterId, brokers }) => (
        <>
          <Facts of={{ Cluster: clusterId }} />
          <Table
            rows={brokers}
            keyOf={({ id }) => id}
            empty="No broker is available."
            columns={[
              { head: 'Broker', cell: ({ id }) => id },
              { head: 'Address', cell: ({ address }) => address },
              {
                head: '',
                cell: ({ isController }) => isController && <span class="tag">controller</span>,
              },
              { head: 'Rack', cell: ({ rack }) => rack ?? '–' },
              { head: 'Leads', isNumber: true, cell: ({ leads }) => count(leads) },
              { head: 'Replicas', isNumber: true, cell: ({ replicas }) => count(replicas) },
              { head: 'Size', isNumber: true, cell: ({ bytes }) => size(bytes) },
            ]}
          />
        </>
      )}
    </WhenLoaded>
  )
}

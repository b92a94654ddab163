import type { DeviceRow, MqttClientRow } from '../../../listings.ts'
import { Heading } from '../parts.tsx'
import { type PageAddress, placeOf } from '../place.ts'
import { ServiceList, WithService } from '../service.tsx'
import { count, zonedTime } from '../words.ts'

export function Page({ parts: [tab], query }: PageAddress) {
  const isDevices = tab === 'devices'
  return (
    <>
      <Heading title="MQTT" />
      <WithService service="mqtt" title="the MQTT gateway">
        <nav class="tabs" aria-label="MQTT">
          <a href={placeOf('mqtt')} aria-current={isDevices ? undefined : 'page'}>
            Clients
          </a>
          <a href={placeOf('mqtt', 'devices')} aria-current={isDevices ? 'page' : undefined}>
            Devices
          </a>
        </nav>
        {isDevices ? <Devices query={query} /> : <Clients query={query} />}
      </WithService>
    </>
  )
}

function Clients({ query }: Pick<PageAddress, 'query'>) {
  return (
    <ServiceList<MqttClientRow>
      path="mqtt/clients"
      noun="client"
      query={query}
      keyOf={({ user, clientId }) => JSON.stringify([user, clientId])}
      empty="No client is connected, and none has a persistent session."
      columns={[
        { head: 'Client', cell: ({ clientId }) => clientId },
        {
          head: 'State',
          isPlain: true,
          cell: ({ node }) => tagOf(node === null ? 'disconnected' : 'connected'),
        },
        { head: 'Node', cell: ({ node }) => node ?? '–' },
        { head: 'User', cell: ({ user }) => user || '–' },
        { head: 'Session', cell: ({ isPersistent }) => (isPersistent ? 'persistent' : 'clean') },
        { head: 'Subscriptions', cell: filtersOf },
      ]}
    />
  )
}

function Devices({ query }: Pick<PageAddress, 'query'>) {
  return (
    <ServiceList<DeviceRow>
      path="mqtt/devices"
      noun="device"
      query={query}
      keyOf={({ deviceId }) => deviceId}
      empty={
        <>
          There are no devices of IoT Hub yet. <code>ottla device create NAME</code> adds one.
        </>
      }
      columns={[
        { head: 'Device', cell: ({ deviceId }) => deviceId },
        { head: 'State', isPlain: true, cell: ({ state }) => tagOf(state) },
        {
          head: 'Connection changed',
          cell: ({ changedMs }) => (changedMs === null ? 'never' : zonedTime(changedMs)),
        },
        { head: 'Owner', cell: ({ owner }) => owner },
        { head: 'Waiting commands', isNumber: true, cell: (row) => count(row.waitingCommands) },
      ]}
    />
  )
}

function tagOf(state: DeviceRow['state']) {
  return <span class={state === 'connected' ? 'tag good' : 'tag'}>{state}</span>
}

function filtersOf({ filters, node }: MqttClientRow) {
  if (filters === null && node !== null) return <span class="dim">known only on node {node}</span>
  if (!filters?.total) return '–'
  const more = filters.total - filters.rows.length
  return [<code>{filters.rows.join(', ')}</code>, more > 0 && ` and ${count(more)} more`]
}

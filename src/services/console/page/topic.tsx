import type { PartitionData, SettingData } from '../data.ts'
import { useView } from './loading.ts'
import { Facts, Table, WhenLoaded } from './parts.tsx'
import { placeOf } from './place.ts'
import { Records } from './records.tsx'
import { count, size } from './words.ts'

const TABS = ['records', 'partitions', 'settings']

export function Topic({ name, tab }: { readonly name: string; readonly tab: string }) {
  return (
    <WhenLoaded loaded={useView(`topics/${encodeURIComponent(name)}`)}>
      {({ partitions, settings }) => (
        <>
          <h1>{name}</h1>
          <Facts
            of={{
              Records: count(recordsIn(partitions)),
              Size: size(bytesOf(partitions)),
              Partitions: count(partitions.length),
              Replicas: count(partitions[0]?.replicas.length),
              Cleanup: settings.find((setting) => setting.name === 'cleanup.policy')?.value,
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
          {tab === 'partitions' ? (
            <Partitions partitions={partitions} />
          ) : tab === 'settings' ? (
            <Settings settings={settings} />
          ) : (
            <Records topic={name} partitions={partitions.map(({ partition }) => partition)} />
          )}
        </>
      )}
    </WhenLoaded>
  )
}

function recordsIn(partitions: readonly PartitionData[]): number {
  return partitions.reduce(
    (sum, { startOffset = 0, endOffset = 0 }) => sum + endOffset - startOffset,
    0,
  )
}

function bytesOf(partitions: readonly PartitionData[]): number | undefined {
  const known = partitions.flatMap(({ bytes }) => bytes ?? [])
  return known.length === 0 ? undefined : known.reduce((sum, bytes) => sum + bytes, 0)
}

function Partitions({ partitions }: { readonly partitions: readonly PartitionData[] }) {
  return (
    <Table
      rows={partitions}
      keyOf={({ partition }) => partition}
      empty="No partitions"
      columns={[
        { head: 'Partition', cell: ({ partition }) => partition },
        {
          head: 'Leader',
          cell: ({ leader }) => (leader < 0 ? <span class="tag bad">none</span> : leader),
        },
        { head: 'Replicas', cell: ({ replicas }) => replicas.join(', ') },
        {
          head: 'In sync',
          cell: ({ inSync, replicas }) =>
            inSync.length < replicas.length ? (
              <span class="tag busy">{inSync.join(', ') || 'none'}</span>
            ) : (
              inSync.join(', ')
            ),
        },
        { head: 'Start offset', isNumber: true, cell: ({ startOffset }) => count(startOffset) },
        { head: 'End offset', isNumber: true, cell: ({ endOffset }) => count(endOffset) },
        { head: 'Size', isNumber: true, cell: ({ bytes }) => size(bytes) },
      ]}
    />
  )
}

function Settings({ settings }: { readonly settings: readonly SettingData[] }) {
  const ownFirst = [...settings].sort(
    (left, right) =>
      Number(left.isDefault) - Number(right.isDefault) || (left.name < right.name ? -1 : 1),
  )
  return (
    <Table
      rows={ownFirst}
      keyOf={({ name }) => name}
      empty="The cluster does not show the settings."
      columns={[
        {
          head: 'Setting',
          cell: ({ name, documentation }) => <span title={documentation}>{name}</span>,
        },
        {
          head: 'Value',
          cell: ({ value, isDefault }) => (
            <span class={isDefault ? 'dim' : undefined}>{value ?? '(secret)'}</span>
          ),
        },
        {
          head: '',
          cell: ({ isDefault }) => (isDefault ? null : <span class="tag">set here</span>),
        },
      ]}
    />
  )
}

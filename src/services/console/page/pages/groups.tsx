import type { GroupData } from '../../data.ts'
import { Group } from '../group/group.tsx'
import { GroupTable } from '../group/group-table.tsx'
import { Finder, makeTextFilter } from '../inputs.tsx'
import { useView } from '../loading.ts'
import { Heading, WhenLoaded } from '../parts.tsx'
import type { PageAddress } from '../place.ts'

export function Page({ parts: [id], query }: PageAddress) {
  return id === undefined ? <Groups query={query} /> : <Group key={id} id={id} />
}

function Groups({ query }: Pick<PageAddress, 'query'>) {
  const isFound = makeTextFilter(query)
  const loaded = useView<readonly GroupData[]>('groups')
  const none = loaded.gaps?.length ? 'No group is known.' : 'There are no groups yet.'
  return (
    <>
      <Heading title="Groups" />
      <div class="tools">
        <Finder label="Find a group" query={query} />
      </div>
      <WhenLoaded loaded={loaded}>
        {(groups) => (
          <GroupTable
            groups={groups.filter(({ groupId }) => isFound(groupId))}
            empty={groups.length === 0 ? none : 'No group has that in its name.'}
          />
        )}
      </WhenLoaded>
    </>
  )
}

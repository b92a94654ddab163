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
  return (
    <>
      <Heading title="Groups" />
      <div class="tools">
        <Finder label="Find a group" query={query} />
      </div>
      <WhenLoaded loaded={useView<readonly GroupData[]>('groups')}>
        {(groups) => (
          <GroupTable
            groups={groups.filter(({ groupId }) => isFound(groupId))}
            empty={
              groups.length === 0 ? 'There are no groups yet.' : 'No group has that in its name.'
            }
          />
        )}
      </WhenLoaded>
    </>
  )
}

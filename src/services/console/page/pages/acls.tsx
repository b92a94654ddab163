import type { AclData, AclsData } from '../../data.ts'
import { Finder, finding } from '../inputs.tsx'
import { useView } from '../loading.ts'
import { Heading, Table, WhenLoaded } from '../parts.tsx'
import type { Place } from '../place.ts'

export function Page({ query }: Place) {
  const isFound = finding(query)
  const wanted = query.get('search')?.trim() ?? ''
  // The name of a topic also finds the patterns that cover it.
  const isShown = ({ principal, resourceName, isPrefix }: AclData) =>
    isFound(`${principal} ${resourceName}`) ||
    resourceName === '*' ||
    (isPrefix && wanted.startsWith(resourceName))
  return (
    <>
      <Heading title="ACLs" />
      <WhenLoaded loaded={useView<AclsData>('acls')}>
        {({ isEnabled, acls }) =>
          isEnabled ? (
            <>
              <div class="tools">
                <Finder label="Find a user or a resource" query={query} />
              </div>
              <Acls
                acls={acls.filter(isShown)}
                empty={acls.length === 0 ? 'There are no ACLs yet.' : 'No ACL fits.'}
              />
            </>
          ) : (
            <p class="empty">The cluster has no authorizer, so every client may do everything.</p>
          )
        }
      </WhenLoaded>
    </>
  )
}

function Acls({ acls, empty }: { readonly acls: readonly AclData[]; readonly empty: string }) {
  return (
    <Table
      rows={acls}
      keyOf={(acl) => JSON.stringify(acl)}
      empty={empty}
      columns={[
        { head: 'Principal', cell: ({ principal }) => principal },
        {
          head: 'Permission',
          isPlain: true,
          cell: ({ isAllowed }) => (
            <span class={`tag ${isAllowed ? 'good' : 'bad'}`}>{isAllowed ? 'allow' : 'deny'}</span>
          ),
        },
        { head: 'Operation', cell: ({ operation }) => operation },
        {
          head: 'Resource',
          cell: ({ resourceType, resourceName, isPrefix }) => (
            <>
              {resourceType} <code>{resourceName}</code>{' '}
              {isPrefix && <span class="tag">prefix</span>}
            </>
          ),
        },
        { head: 'Host', cell: ({ host }) => (host === '*' ? <span class="dim">any</span> : host) },
      ]}
    />
  )
}

import { useContext } from 'preact/hooks'
import type { AclData, AclsData } from '../../data.ts'
import { Confirm } from '../confirm.tsx'
import { MayWrite, Opener } from '../dialog.tsx'
import { AddAcl, sentenceOf } from '../forms/acl.tsx'
import { Finder, makeTextFilter } from '../inputs.tsx'
import { useView } from '../loading.ts'
import { Heading, Table, WhenLoaded } from '../parts.tsx'
import type { PageAddress } from '../place.ts'

export function Page({ query }: PageAddress) {
  const loaded = useView<AclsData>('acls')
  const operations = loaded.data?.operations
  const isFound = makeTextFilter(query)
  const wanted = query.get('search')?.trim() ?? ''
  // The name of a topic also finds the patterns that cover it.
  const isShown = ({ principal, resourceName, isPrefix }: AclData) =>
    isFound(`${principal} ${resourceName}`) ||
    resourceName === '*' ||
    (isPrefix && wanted.startsWith(resourceName))
  return (
    <>
      <Heading title="ACLs">
        {operations && (
          <Opener label="Add an ACL" look="primary">
            {(close) => <AddAcl {...{ operations, close }} />}
          </Opener>
        )}
      </Heading>
      <WhenLoaded loaded={loaded}>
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
            <p class="empty">
              The cluster has no authorizer, so every client may do everything. These settings turn
              one on:
              <code class="command">
                authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
                <br />
                super.users=User:NAME
              </code>
            </p>
          )
        }
      </WhenLoaded>
    </>
  )
}

function Acls({ acls, empty }: { readonly acls: readonly AclData[]; readonly empty: string }) {
  const removal = {
    head: 'Change',
    isPlain: true,
    isNumber: true,
    cell: (acl: AclData) => (
      <Confirm
        verb="Remove"
        what={`the ACL that ${sentenceOf(acl)}`}
        request={['acls', acl, 'DELETE']}
        done="The ACL is removed."
        isSmall
      >
        This takes effect at once, also for clients that are connected.
      </Confirm>
    ),
  }
  const mayWrite = useContext(MayWrite)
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
        ...(mayWrite ? [removal] : []),
      ]}
    />
  )
}

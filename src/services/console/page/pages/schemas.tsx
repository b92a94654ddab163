import type { SubjectData } from '../../data.ts'
import { Opener } from '../dialog.tsx'
import { RegisterSchema } from '../forms/schema.tsx'
import { Finder, makeTextFilter } from '../inputs.tsx'
import { useView } from '../loading.ts'
import { Heading, Table, WhenLoaded } from '../parts.tsx'
import { type PageAddress, placeOf } from '../place.ts'
import { Subject, typeName } from '../schema/subject.tsx'
import { ServiceButtons, UnlessRunning } from '../service.tsx'
import { count } from '../words.ts'

export function Page({ parts: [subject], query }: PageAddress) {
  if (subject === undefined) return <Subjects query={query} />
  return <Subject key={subject} subject={subject} query={query} />
}

function Subjects({ query }: Pick<PageAddress, 'query'>) {
  const isFound = makeTextFilter(query)
  const none = (
    <>
      The cluster has no schemas yet.{' '}
      <UnlessRunning service="registry">
        They need a registry, such as <code>ottla serve --with registry</code>.
      </UnlessRunning>
    </>
  )
  return (
    <>
      <Heading title="Schemas">
        <ServiceButtons service="registry">
          <Opener label="Register a schema" look="primary">
            {(close) => <RegisterSchema close={close} />}
          </Opener>
        </ServiceButtons>
      </Heading>
      <div class="tools">
        <Finder label="Find a subject" query={query} />
      </div>
      <WhenLoaded loaded={useView<readonly SubjectData[]>('schemas')}>
        {(subjects) => (
          <Table
            rows={subjects.filter(({ subject }) => isFound(subject))}
            keyOf={({ subject }) => subject}
            empty={subjects.length === 0 ? none : 'No subject has that in its name.'}
            columns={[
              {
                head: 'Subject',
                cell: ({ subject }) => <a href={placeOf('schemas', subject)}>{subject}</a>,
              },
              { head: 'Type', cell: ({ schemaType }) => typeName(schemaType) },
              { head: 'Versions', isNumber: true, cell: ({ versions }) => count(versions) },
              { head: 'Latest', isNumber: true, cell: ({ version }) => version },
              { head: 'Id', isNumber: true, cell: ({ id }) => id },
            ]}
          />
        )}
      </WhenLoaded>
    </>
  )
}

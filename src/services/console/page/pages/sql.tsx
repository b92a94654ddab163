import { Heading } from '../parts.tsx'
import { type PageAddress, placeOf } from '../place.ts'
import { Editor } from '../sql/editor.tsx'
import { Queries, Query } from '../sql/queries.tsx'

export function Page({ parts: [tab, name], query }: PageAddress) {
  const isEditor = tab !== 'queries'
  return (
    <>
      <Heading title="SQL" />
      <nav class="tabs" aria-label="SQL">
        <a href={placeOf('sql')} aria-current={isEditor ? 'page' : undefined}>
          Editor
        </a>
        <a href={placeOf('sql', 'queries')} aria-current={isEditor ? undefined : 'page'}>
          Continuous queries
        </a>
      </nav>
      {isEditor && <Editor linked={query.get('sql')} />}
      {!isEditor && (name === undefined ? <Queries /> : <Query name={name} />)}
    </>
  )
}

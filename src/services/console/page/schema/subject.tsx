import { useMemo } from 'preact/hooks'
import type { SchemaData, SubjectDetails } from '../../data.ts'
import { Confirm } from '../confirm.tsx'
import { Opener } from '../dialog.tsx'
import { RegisterSchema, SetCompatibility, TYPES } from '../forms/schema.tsx'
import { Choice } from '../inputs.tsx'
import { Json } from '../json.tsx'
import { jsonParts } from '../json-parts.ts'
import { useView } from '../loading.ts'
import { Facts, Heading, Trouble, WhenLoaded } from '../parts.tsx'
import { ask, changeQuery, pathOf, placeOf } from '../place.ts'
import { ServiceButtons } from '../service.tsx'
import { count, formatCount } from '../words.ts'
import { lineDiff } from './line-diff.ts'
import { Sample } from './sample.tsx'

interface SubjectProps {
  readonly subject: string
  /** The query may name a `version` to show, and in `with` another one to compare it with. */
  readonly query: URLSearchParams
}

/** A schema is reloaded rarely, since a version does not change unless it is deleted. */
const REFRESH_MS = 60_000

export function typeName(schemaType: string): string {
  return TYPES[schemaType] ?? schemaType
}

export function Subject({ subject, query }: SubjectProps) {
  const { data, problem } = useView<SubjectDetails>(pathOf('schemas', subject))
  if (data !== undefined) return <Versions {...data} {...{ subject, query, problem }} />
  return (
    <>
      <Heading title={subject} />
      <Trouble problem={problem} />
    </>
  )
}

function Versions(props: SubjectProps & SubjectDetails & { readonly problem: string | undefined }) {
  const { subject, query, compatibility, problem } = props
  const numbers = props.versions.map(({ version }) => `${version}`)
  const version = query.get('version') ?? numbers.at(-1) ?? ''
  const other = query.get('with') ?? ''
  const shown = useView<SchemaData>(pathOf('schemas', subject, version), REFRESH_MS)
  const compared = useView<SchemaData>(
    other === '' ? undefined : pathOf('schemas', subject, other),
    REFRESH_MS,
  )
  const options = numbers.toReversed().map((each) => [each, `version ${each}`] as const)
  const choose = (changes: Readonly<Record<string, string>>) =>
    ask(changeQuery(query, { version, ...changes }))
  const [basis, path] = [shown.data, pathOf('schemas', subject)]
  return (
    <>
      <Heading title={subject}>
        <ServiceButtons service="registry">
          <Opener label="New version" look="primary">
            {(close) => basis && <RegisterSchema {...{ subject, basis, close }} />}
          </Opener>
          <Opener label="Set compatibility">
            {(close) => <SetCompatibility level={compatibility ?? ''} {...{ subject, close }} />}
          </Opener>
          {numbers.length > 1 && (
            <Confirm
              verb="Delete version"
              what={`${version} of ${subject}`}
              request={[path, { version: Number(version) }, 'DELETE']}
              done={`Version ${version} is deleted.`}
              next={placeOf('schemas', subject)}
            >
              Producers will no longer find this version. Stored records can still be decoded.
            </Confirm>
          )}
          <Confirm
            verb="Delete subject"
            what={subject}
            request={[path, {}, 'DELETE']}
            done={`The subject ${subject} is deleted.`}
            next={placeOf('schemas')}
          >
            Producers will no longer find any of its versions. Stored records can still be decoded.
          </Confirm>
        </ServiceButtons>
      </Heading>
      <Trouble problem={problem} />
      <Facts
        of={{
          Type: shown.data === undefined ? '–' : typeName(shown.data.schemaType),
          Id: shown.data?.id ?? '–',
          Versions: count(numbers.length),
          ...(compatibility && { Compatibility: compatibility }),
        }}
      />
      <div class="tools">
        <Choice
          label="Show"
          options={options}
          state={[version, (chosen) => choose({ version: chosen })]}
        />
        {numbers.length > 1 && (
          <Choice
            label="Compare with"
            options={[['', 'nothing'], ...options]}
            state={[other, (chosen) => choose({ with: chosen })]}
          />
        )}
      </div>
      <WhenLoaded loaded={shown}>
        {(schema) =>
          other === '' ? (
            <Schema subject={subject} data={schema} />
          ) : (
            <WhenLoaded loaded={compared}>
              {(before) => <Comparison before={before} after={schema} />}
            </WhenLoaded>
          )
        }
      </WhenLoaded>
    </>
  )
}

function Schema(props: { readonly subject: string; readonly data: SchemaData }) {
  const { schema, references, id, version } = props.data
  return (
    <>
      <pre class="schema">
        <Json text={schema} />
      </pre>
      {references.map(({ name, subject, version }) => (
        <p>
          <code>{name}</code> refers to{' '}
          <a href={`${placeOf('schemas', subject)}?version=${version}`}>
            version {version} of {subject}
          </a>
          .
        </p>
      ))}
      <Sample key={id} subject={props.subject} version={version} />
    </>
  )
}

function Comparison({ before, after }: Readonly<Record<'before' | 'after', SchemaData>>) {
  const lines = useMemo(() => lineDiff(textOf(before), textOf(after)), [before, after])
  const linesThatAre = (change: string) => lines.filter((line) => line.change === change).length
  return (
    <>
      <p role="status">
        From version {before.version} to {after.version}:{' '}
        {formatCount(linesThatAre('added'), 'line')} added, {count(linesThatAre('removed'))}{' '}
        removed.
      </p>
      <pre class="schema diff">
        {lines.map(({ text, change }) => {
          const Line = change === 'added' ? 'ins' : change === 'removed' ? 'del' : 'span'
          return <Line>{`${text}\n`}</Line>
        })}
      </pre>
    </>
  )
}

function textOf({ schema, references }: SchemaData): string {
  const text = jsonParts(schema).map((part) => part.text)
  const named = references.map(
    (each) => `\n${each.name} refers to version ${each.version} of ${each.subject}`,
  )
  return text.join('').trimEnd() + named.join('')
}

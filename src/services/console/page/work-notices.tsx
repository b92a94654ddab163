import type { Notice } from '../../notices/notice.ts'

const CLASSES = { error: 'problem', warning: 'warning', info: 'warning advice' }

/** Shows the notices of a connector, a query or a webhook. `lead` begins each text. */
export function WorkNotices({
  of = [],
  lead = '',
}: {
  readonly of: readonly Notice[] | undefined
  readonly lead?: string
}) {
  return (
    <>
      {of.map((notice) => (
        <div class={CLASSES[notice.severity]}>
          <span class="tag">{notice.kind}</span>{' '}
          <span role={notice.severity === 'error' ? 'alert' : undefined}>{lead + notice.text}</span>
          <Remedy of={notice} />
        </div>
      ))}
    </>
  )
}

export function Remedy({ of: { remedy, choices, until, page } }: { readonly of: Notice }) {
  return (
    <div class="remedy">
      {remedy.length > 0 && <pre>{remedy.join('\n')}</pre>}
      {choices.map((choice) => (
        <span>{choice}</span>
      ))}
      <span>
        It ends when {until}.{choices.length > 0 && ` See ${page}.`}
      </span>
    </div>
  )
}

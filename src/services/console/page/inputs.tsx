import type { ComponentChildren } from 'preact'
import { useEffect, useId, useRef, useState } from 'preact/hooks'
import { Problem } from './loading.ts'
import { ask, changeQuery } from './place.ts'

export type State<Value = string> = readonly [Value, (value: Value) => void]

/** The texts of a form. `changes` has those that differ from the first ones, trimmed. */
export function useFields<Name extends string>(given: Readonly<Record<Name, string>>) {
  const [first] = useState(given)
  const [values, setValues] = useState(given)
  const field = (name: Name): State => [
    values[name],
    (value) => setValues((all) => ({ ...all, [name]: value })),
  ]
  const changes: Partial<Record<Name, string>> = {}
  for (const name in values) if (values[name] !== first[name]) changes[name] = values[name].trim()
  return { field, changes }
}

interface Labelled {
  readonly label: string
  readonly hint?: ComponentChildren
  readonly state: State
}

function Entry({
  label,
  hint,
  children,
}: Omit<Labelled, 'state'> & {
  readonly children: (names: { id: string; 'aria-describedby': string }) => ComponentChildren
}) {
  const id = useId()
  return (
    <div class="entry">
      <label for={id}>{label}</label>
      {children({ id, 'aria-describedby': `${id}-hint` })}
      <small id={`${id}-hint`}>{hint}</small>
    </div>
  )
}

interface TextProps extends Labelled {
  readonly kind?: 'text' | 'number' | 'datetime-local'
  readonly min?: number | undefined
  readonly isRequired?: boolean
  readonly placeholder?: string
  /** The id of a list of suggestions. */
  readonly list?: string
  /** If set, the field is a text area with this many lines. */
  readonly rows?: number
}

export function Text({ state: [value, set], kind = 'text', rows, min, list, ...more }: TextProps) {
  const shared = {
    value,
    required: more.isRequired,
    placeholder: more.placeholder,
    spellcheck: false,
    autocomplete: 'off',
    autocapitalize: 'off' as const,
    onInput: (event: { currentTarget: { value: string } }) => set(event.currentTarget.value),
  }
  return (
    <Entry {...more}>
      {(names) =>
        rows === undefined ? (
          <input type={kind} min={min} list={list} step={1} {...names} {...shared} />
        ) : (
          <textarea rows={rows} {...names} {...shared} />
        )
      }
    </Entry>
  )
}

export type Options = readonly (readonly [value: string, label: string])[]

export function Choice({ state, options, ...more }: Labelled & { readonly options: Options }) {
  return <Entry {...more}>{(names) => <Select state={state} options={options} {...names} />}</Entry>
}

interface SelectProps {
  readonly state: State
  readonly options: Options
  readonly id?: string
  readonly 'aria-label'?: string
}

export function Select({ state: [value, set], options, ...names }: SelectProps) {
  return (
    <select {...names} value={value} onInput={({ currentTarget }) => set(currentTarget.value)}>
      {options.map(([each, label]) => (
        <option key={each} value={each}>
          {label}
        </option>
      ))}
    </select>
  )
}

export function partitionOptions(count: number, otherwise: string): Options {
  const numbered = Array.from({ length: count }, (_, at) => [`${at}`, `partition ${at}`] as const)
  return [['', otherwise], ...numbered]
}

export function Check({
  label,
  state: [isChecked, set],
}: {
  readonly label: string
  readonly state: State<boolean>
}) {
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={isChecked}
        onInput={({ currentTarget }) => set(currentTarget.checked)}
      />
      {label}
    </label>
  )
}

const TYPES = {
  search: { type: 'search' },
  number: { type: 'number', min: 0 },
  'datetime-local': { type: 'datetime-local', step: 1 },
} as const

interface CommittedProps {
  readonly label: string
  readonly kind: keyof typeof TYPES
  readonly state: State
}

/** An input that reports its text only on Enter or blur, as each query costs the cluster work. */
export function Committed({ label, kind, state: [value, set] }: CommittedProps) {
  const [draft, setDraft] = useState(value)
  useEffect(() => setDraft(value), [value])
  // A field for a time or a number fires a change event for each key, which must wait too.
  const isTyping = useRef(false)
  // The field also loses the focus when the visitor has gone to another page.
  const place = location.hash
  const commit = ({ value: text, validity }: HTMLInputElement) => {
    isTyping.current = false
    if (text !== value && !validity.badInput && location.hash === place) set(text)
  }
  return (
    <input
      {...TYPES[kind]}
      aria-label={label}
      placeholder={label}
      value={draft}
      onInput={({ currentTarget }) => {
        setDraft(currentTarget.value)
        // Clearing a search field with its cross fires no change event, so it is reported here.
        if (kind === 'search' && currentTarget.value === '') set('')
      }}
      onKeyDown={({ key, isComposing, currentTarget }) => {
        if (key === 'Enter' && !isComposing) commit(currentTarget)
        else isTyping.current = true
      }}
      onChange={({ currentTarget }) => isTyping.current || commit(currentTarget)}
      onBlur={({ currentTarget }) => isTyping.current && commit(currentTarget)}
    />
  )
}

/** Narrows a list in the browser, by `search` in the address. */
export function Finder({
  label,
  query,
}: {
  readonly label: string
  readonly query: URLSearchParams
}) {
  return (
    <input
      type="search"
      placeholder={label}
      aria-label={label}
      value={query.get('search') ?? ''}
      onInput={({ currentTarget }) =>
        ask(changeQuery(query, { search: currentTarget.value }), 'replaceState')
      }
    />
  )
}

/** Returns a function that tests a text against what was typed into the `Finder`. */
export function makeTextFilter(query: URLSearchParams): (text: string) => boolean {
  const wanted = (query.get('search') ?? '').trim().toLowerCase().normalize()
  return (text) => text.toLowerCase().normalize().includes(wanted)
}

/** Parses lines of `name=value`. Throws `Problem`. */
export function pairsIn(text: string, what: string): { name: string; value: string }[] {
  const lines = text.split('\n').filter((line) => line.trim() !== '')
  return lines.map((line) => {
    const [, name = '', value = ''] = /^([^=]*)=(.*)$/.exec(line) ?? []
    if (name.trim() !== '') return { name: name.trim(), value: value.replace(/^ +/, '') }
    throw new Problem(`Each line of the ${what} must be name=value, and “${line}” is not.`)
  })
}

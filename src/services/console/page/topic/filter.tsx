import { useId, useState } from 'preact/hooks'
import type { RecordData } from '../../record-data.ts'
import { type Closing, Dialog } from '../dialog.tsx'
import { Choice, type Options, Text } from '../inputs.tsx'
import { ask, changeQuery } from '../place.ts'

type Condition = readonly [field: string, is: string, value: string]

const OPERATORS: Options = [
  ['eq', 'is'],
  ['ne', 'is not'],
  ['has', 'contains'],
  ['gt', 'is above'],
  ['ge', 'is at least'],
  ['lt', 'is below'],
  ['le', 'is at most'],
  ['set', 'is there'],
  ['unset', 'is missing'],
]
const MAX_SUGGESTIONS = 200
const MAX_DEPTH = 5

const takesValue = (operator: string) => operator !== 'set' && operator !== 'unset'

function conditionsIn(query: URLSearchParams): readonly Condition[] {
  const [operators, values] = [query.getAll('is'), query.getAll('value')]
  return query.getAll('field').map((field, at) => [field, operators[at] ?? 'eq', values[at] ?? ''])
}

function filterBy(query: URLSearchParams, conditions: readonly Condition[]): void {
  const next = changeQuery(query, { field: '', is: '', value: '' })
  for (const [field, is, value] of conditions) {
    for (const [name, text] of Object.entries({ field, is, value })) next.append(name, text)
  }
  ask(next)
}

export function Conditions({ query }: { readonly query: URLSearchParams }) {
  const conditions = conditionsIn(query)
  if (conditions.length === 0) return null
  return (
    <ul class="conditions" aria-label="Filters">
      {conditions.map(([field, is, value], at) => (
        <li>
          <span>
            <code>{field}</code> {OPERATORS.find(([each]) => each === is)?.[1] ?? is}{' '}
            {takesValue(is) && <code>{value || '""'}</code>}
          </span>
          <button
            type="button"
            aria-label={`Remove the filter on ${field}`}
            onClick={() => filterBy(query, conditions.toSpliced(at, 1))}
          >
            ×
          </button>
        </li>
      ))}
    </ul>
  )
}

interface AddConditionProps extends Closing {
  readonly query: URLSearchParams
  /** The records whose fields are offered as suggestions. */
  readonly records: readonly RecordData[]
}

export function AddCondition({ query, records, close }: AddConditionProps) {
  const [field, operator, value] = [useState(''), useState('eq'), useState('')]
  const [suggestions] = useState(() => fieldsIn(records))
  const list = useId()
  const submit = async () => {
    const added = [field[0].trim(), operator[0], takesValue(operator[0]) ? value[0] : ''] as const
    filterBy(query, [...conditionsIn(query), added])
    close()
  }
  return (
    <Dialog title="Filter by a field" action="Filter" {...{ submit, close }}>
      <Text
        label="Field"
        state={field}
        list={list}
        isRequired
        hint="Such as customer.id or items.sku in the value, key, or headers.source"
      />
      <datalist id={list}>
        {suggestions.map((each) => (
          <option value={each} />
        ))}
      </datalist>
      <div class="pair">
        <Choice label="Condition" state={operator} options={OPERATORS} />
        {takesValue(operator[0]) && <Text label="Value" state={value} hint="Without quotes" />}
      </div>
    </Dialog>
  )
}

function fieldsIn(records: readonly RecordData[]): readonly string[] {
  const paths = new Set(['key'])
  const collect = (json: unknown, path: string, depth: number): void => {
    if (paths.size >= MAX_SUGGESTIONS || depth > MAX_DEPTH) return
    if (Array.isArray(json)) collect(json[0], path, depth + 1)
    else if (typeof json !== 'object' || json === null) paths.add(path)
    else
      for (const [name, each] of Object.entries(json)) collect(each, `${path}.${name}`, depth + 1)
  }
  for (const { value, headers } of records) {
    collect(parsed(value?.text ?? ''), 'value', 0)
    for (const { name } of headers) collect(null, `headers.${name}`, 0)
  }
  return [...paths]
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return text
  }
}

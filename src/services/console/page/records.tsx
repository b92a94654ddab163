import { useState } from 'preact/hooks'
import type { FieldData, RecordData } from '../data.ts'
import { Json } from './json.tsx'
import { keyOf, type Question, useRecords } from './reading.ts'
import { count, counted, size, time, zone } from './words.ts'

interface RecordsProps {
  readonly topic: string
  readonly partitions: readonly number[]
}

const NEWEST: Question = { from: 'newest', partition: '', search: '' }

export function Records({ topic, partitions }: RecordsProps) {
  const [question, setQuestion] = useState(NEWEST)
  const [follows, setFollows] = useState(true)
  const isNewest = question.from === 'newest'
  const { records, unreadable, problem, last, isReading, readOn } = useRecords(
    topic,
    question,
    follows && isNewest,
  )
  return (
    <>
      <form class="tools" onSubmit={(event) => event.preventDefault()}>
        <Start onChange={(from) => setQuestion({ ...question, from })} />
        <select
          aria-label="Partition"
          value={question.partition}
          onInput={({ currentTarget }) =>
            setQuestion({ ...question, partition: currentTarget.value })
          }
        >
          <option value="">all partitions</option>
          {partitions.map((partition) => (
            <option value={partition}>partition {partition}</option>
          ))}
        </select>
        <input
          type="search"
          placeholder="Search keys, values and headers"
          aria-label="Search keys, values and headers"
          onChange={({ currentTarget }) =>
            setQuestion({ ...question, search: currentTarget.value })
          }
        />
        {isNewest && (
          <label>
            <input
              type="checkbox"
              checked={follows}
              onInput={({ currentTarget }) => setFollows(currentTarget.checked)}
            />
            live
          </label>
        )}
      </form>
      {problem !== undefined && <p class="problem">{problem}</p>}
      {unreadable.length > 0 && (
        <ul class="unreadable" aria-label="Batches that cannot be read">
          {unreadable.map((text) => (
            <li key={text}>Skipped: {text}</li>
          ))}
        </ul>
      )}
      {records.length > 0 && (
        <div class="table records">
          <table>
            <thead>
              <tr>
                <th title={`In ${zone}, the time zone of this browser`}>Time</th>
                <th class="number">Partition</th>
                <th class="number">Offset</th>
                <th>Key</th>
                <th>Value</th>
              </tr>
            </thead>
            <tbody>
              {records.map((record) => (
                <Row
                  key={keyOf(record)}
                  record={record}
                  // New records would move it away.
                  opened={() => setFollows(false)}
                />
              ))}
            </tbody>
          </table>
        </div>
      )}
      {last?.isComplete === true && records.length === 0 && (
        <p class="empty">
          {question.search === '' ? 'No records here.' : `No record contains “${question.search}”.`}
        </p>
      )}
      {last?.isComplete === false && question.search !== '' && (
        <p class="empty" role="status">
          {records.length === 0 ? 'Nothing found yet' : `${count(records.length)} found`} in{' '}
          {counted(last.scanned, 'record')}; {count(last.left)} are left.
        </p>
      )}
      {isReading ? (
        <p class="empty">Reading …</p>
      ) : (
        last !== undefined &&
        !last.isComplete && (
          <button type="button" onClick={readOn}>
            {question.search === '' ? 'More' : 'Search on'}
          </button>
        )
      )}
    </>
  )
}

/** Chooses where to start, and reports it in the form of `Question.from`. */
function Start({ onChange }: { readonly onChange: (from: string) => void }) {
  const [kind, setKind] = useState('newest')
  const choose = (chosen: string) => {
    setKind(chosen)
    if (chosen === 'newest' || chosen === 'oldest') onChange(chosen)
  }
  return (
    <>
      <select
        aria-label="Where to start"
        value={kind}
        onInput={({ currentTarget }) => choose(currentTarget.value)}
      >
        <option value="newest">newest first</option>
        <option value="oldest">oldest first</option>
        <option value="offset">from offset</option>
        <option value="time">from time</option>
      </select>
      {kind === 'offset' && (
        <input
          type="number"
          min="0"
          aria-label="Offset"
          onChange={({ currentTarget: { value } }) => value !== '' && onChange(`offset:${value}`)}
        />
      )}
      {kind === 'time' && (
        <input
          type="datetime-local"
          step="1"
          aria-label="Time"
          onChange={({ currentTarget: { value } }) =>
            value !== '' && onChange(`time:${new Date(value).getTime()}`)
          }
        />
      )}
    </>
  )
}

interface RowProps {
  readonly record: RecordData
  readonly opened: () => void
}

function Row({ record, opened }: RowProps) {
  const [isOpen, setIsOpen] = useState(false)
  const toggle = () => {
    setIsOpen(!isOpen)
    if (!isOpen) opened()
  }
  const { partition, offset, timestampMs, transaction, key, value } = record
  return (
    <>
      <tr class={isOpen ? 'open' : undefined} onClick={toggle}>
        <td class="time">
          <button type="button" aria-expanded={isOpen}>
            {time(timestampMs)}
          </button>
        </td>
        <td class="number">{partition}</td>
        <td class="number">{count(offset)}</td>
        <td class="field">{preview(key)}</td>
        <td class="field">
          {transaction !== undefined && <Transaction state={transaction} />}
          {preview(value)}
        </td>
      </tr>
      {isOpen && (
        <tr class="details">
          <td colSpan={5}>
            <Field name="key" field={key} />
            <Field name="value" field={value} />
            {record.headers.map((header) => (
              <Field name={`header ${header.name}`} field={header.value} />
            ))}
          </td>
        </tr>
      )}
    </>
  )
}

function Transaction({ state }: { readonly state: NonNullable<RecordData['transaction']> }) {
  const [mood, why] =
    state === 'aborted'
      ? ['bad', 'Its transaction was aborted']
      : ['busy', 'Its transaction is open, or an earlier one in this partition']
  const title = `${why}. Consumers with isolation.level=read_committed do not get it.`
  return (
    <>
      <span class={`tag ${mood}`} title={title}>
        {state}
      </span>{' '}
    </>
  )
}

function preview(field: FieldData | null) {
  if (field === null) return <span class="dim">null</span>
  return field.text.slice(0, 300) || <span class="dim">empty</span>
}

function Field({ name, field }: { readonly name: string; readonly field: FieldData | null }) {
  const remarks = [
    field !== null && size(field.bytes),
    field?.schemaId !== undefined && `schema ${field.schemaId}`,
    field?.isBinary === true && 'binary',
  ]
  return (
    <section>
      <h3>
        {name} <span class="dim">{remarks.filter(Boolean).join(', ')}</span>
      </h3>
      <pre>{field === null ? <span class="dim">null</span> : <Json text={field.text} />}</pre>
    </section>
  )
}

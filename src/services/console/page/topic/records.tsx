import { useContext, useEffect, useState } from 'preact/hooks'
import type { TopicDetails } from '../../data.ts'
import type { FieldData, RecordData } from '../../record-data.ts'
import { Opener } from '../dialog.tsx'
import { Check, Committed, type Options, partitionOptions, Select } from '../inputs.tsx'
import { Gaps, Trouble } from '../parts.tsx'
import { ask, changeQuery } from '../place.ts'
import { count, formatCount, localTime, zone, zonedTime } from '../words.ts'
import { DecoderChoice, useDecoderQuery } from './decoders.tsx'
import { Export } from './export.tsx'
import { AddCondition, Conditions } from './filter.tsx'
import { keyOf } from './list.ts'
import { useRecords } from './reading.ts'
import { RecordButtons, RecordFields, Transaction } from './record.tsx'
import { Redrive } from './redrive.tsx'
import { recordPlace } from './sending.tsx'
import { ShownTopicId, withTopicId } from './shown-topic.ts'

interface RecordsProps {
  readonly topic: string
  readonly details: TopicDetails | undefined
  /**
   * The parameters for the server's route `records`. They are in the address, so a search has a
   * link.
   */
  readonly query: URLSearchParams
}

const STARTS: Options = [
  ['newest', 'newest first'],
  ['oldest', 'oldest first'],
  ['offset', 'from offset'],
  ['time', 'from time'],
]

export function Records({ topic, details, query }: RecordsProps) {
  const parameter = (name: string) =>
    [query.get(name) ?? '', (value: string) => ask(changeQuery(query, { [name]: value }))] as const
  const reading = useRecords(topic, query, details)
  const { records, unreadable, gaps, problem, last, live } = reading
  const isSearch = query.has('search') || query.has('field')
  return (
    <ShownTopicId.Provider value={last?.topicId ?? details?.topicId}>
      <div class="tools">
        <Start from={query.get('from') ?? 'newest'} onChange={parameter('from')[1]} />
        <Select
          aria-label="Partition"
          state={parameter('partition')}
          options={partitionOptions(details?.partitions.length ?? 0, 'all partitions')}
        />
        <Committed
          kind="search"
          label="Search keys, values and headers"
          state={parameter('search')}
        />
        <Opener label="Filter" name="Filter by a field" onlyReads>
          {(close) => <AddCondition query={query} records={records} close={close} />}
        </Opener>
        {live && <Check label="live" state={live} />}
        <div class="aside buttons">
          {records.some(({ origin }) => origin !== undefined) && (
            <Opener label="Redrive all">
              {(close) => <Redrive key={`${query}`} topic={topic} query={query} close={close} />}
            </Opener>
          )}
          <Opener label="Export" onlyReads>
            {(close) => <Export topic={topic} query={query} close={close} />}
          </Opener>
        </div>
      </div>
      <DecoderChoice />
      <Conditions query={query} />
      <Trouble problem={problem} />
      <Gaps gaps={gaps} />
      {isSearch && <SearchProgress reading={reading} />}
      {unreadable.length > 0 && (
        <ul class="unreadable" aria-label="Batches that cannot be read">
          {unreadable.map((text) => (
            <li key={text}>Skipped: {text}</li>
          ))}
        </ul>
      )}
      {/* Opening a record stops following, since new records would push it away. */}
      {records.length > 0 && (
        <RecordTable topic={topic} records={records} opened={() => live?.[1](false)} />
      )}
      <Rest reading={reading} isSearch={isSearch} />
    </ShownTopicId.Provider>
  )
}

/** Chooses where to start, and reports it in the form of the parameter `from`. */
function Start({
  from,
  onChange,
}: {
  readonly from: string
  readonly onChange: (from: string) => void
}) {
  const [given = 'newest', at = ''] = from.split(':')
  const [kind, setKind] = useState(given)
  useEffect(() => setKind(given), [given])
  const choose = (chosen: string) => {
    setKind(chosen)
    if (chosen === 'newest' || chosen === 'oldest') onChange(chosen === 'newest' ? '' : chosen)
  }
  const known = kind === given && /^\d+$/.test(at) ? at : ''
  const startAt = (place: number) => place >= 0 && onChange(`${kind}:${place}`)
  return (
    <>
      <Select aria-label="Where to start" state={[kind, choose]} options={STARTS} />
      {kind === 'offset' && (
        <Committed
          kind="number"
          label="Offset"
          state={[known, (text) => startAt(Number.parseInt(text, 10))]}
        />
      )}
      {kind === 'time' && (
        <>
          <Committed
            kind="datetime-local"
            label="Time"
            state={[known && localTime(Number(known)), (text) => startAt(new Date(text).getTime())]}
          />
          <span class="dim">{zone}</span>
        </>
      )}
    </>
  )
}

interface ReadingProps {
  readonly reading: ReturnType<typeof useRecords>
}

/** How far a search is. It stands above the records, so that finds do not push its button away. */
function SearchProgress({ reading: { records, last, isReading, stop } }: ReadingProps) {
  if (last === undefined && !isReading) return null
  const found = records.length === 0 ? 'Nothing' : count(records.length)
  const left = last?.isComplete === false ? `; ${count(last.left)} are left` : ''
  const uncommitted = records.filter(({ transaction }) => transaction !== undefined).length
  return (
    <div class="tools">
      {isReading && (
        <>
          <button type="button" onClick={stop}>
            Stop
          </button>
          <progress
            aria-label="Searched"
            {...(last && { value: last.scanned, max: last.scanned + last.left })}
          />
        </>
      )}
      <span class="dim" role="status">
        {last ? `${found} found in ${formatCount(last.scanned, 'record')}${left}.` : 'Searching …'}
        {uncommitted > 0 &&
          ` An export leaves out ${count(uncommitted)} of aborted or open transactions.`}
      </span>
    </div>
  )
}

/** What is below the records: why there are none, or the button to go on. */
function Rest({ reading, isSearch }: ReadingProps & { readonly isSearch: boolean }) {
  const { records, unreadable, gaps, problem, last, isReading, readOn } = reading
  const more = isSearch ? 'Search on' : 'More'
  if (isReading && records.length === 0)
    return isSearch ? null : <p class="empty late">Reading …</p>
  if (last?.isComplete) {
    if (records.length > 0) return null
    const none = isSearch ? 'No record fits the search' : 'No records here'
    const isWhole = gaps.length + unreadable.length === 0
    return <p class="empty">{isWhole ? `${none}.` : 'Nothing was found in what could be read.'}</p>
  }
  return (
    <div class="pager">
      <button type="button" aria-disabled={isReading} onClick={() => isReading || readOn()}>
        {isReading ? 'Reading …' : problem === undefined ? more : 'Try again'}
      </button>
    </div>
  )
}

interface RowProps {
  readonly topic: string
  readonly record: RecordData
  readonly opened: () => void
}

export function RecordTable({
  records,
  ...row
}: Omit<RowProps, 'record'> & { readonly records: readonly RecordData[] }) {
  return (
    <div class="table records">
      <table>
        <thead>
          <tr>
            <th>Time</th>
            <th class="number">Partition</th>
            <th class="number">Offset</th>
            <th>Key</th>
            <th>Value</th>
          </tr>
        </thead>
        <tbody>
          {records.map((record) => (
            <Row key={keyOf(record)} record={record} {...row} />
          ))}
        </tbody>
      </table>
    </div>
  )
}

function Row({ topic, record, opened }: RowProps) {
  const [isOpen, setIsOpen] = useState(false)
  const decoders = useDecoderQuery()
  const topicId = useContext(ShownTopicId)
  const toggle = () => {
    setIsOpen(!isOpen)
    if (!isOpen) opened()
  }
  const { partition, offset, timestampMs, transaction, key, value, origin } = record
  return (
    <>
      <tr class={isOpen ? 'open' : undefined} onClick={toggle}>
        <td class="time">
          <button type="button" aria-expanded={isOpen}>
            {zonedTime(timestampMs, 'ms')}
          </button>
        </td>
        <td class="number" data-head="partition">
          {partition}
        </td>
        <td class="number" data-head="offset">
          {count(offset)}
        </td>
        <td class="field key">{preview(key)}</td>
        <td class="field">
          {transaction !== undefined && <Transaction state={transaction} />}
          {origin !== undefined && <span class="tag busy">from {origin.topic}</span>}{' '}
          {preview(value)}
        </td>
      </tr>
      {isOpen && (
        <tr class="details">
          <td colSpan={5}>
            <RecordFields record={record} />
            <div class="buttons">
              <a
                class="button"
                href={withTopicId(recordPlace({ topic, partition, offset }) + decoders, topicId)}
              >
                Link to this record
              </a>
              <RecordButtons topic={topic} record={record} />
            </div>
          </td>
        </tr>
      )}
    </>
  )
}

function preview(field: FieldData | null) {
  if (field === null) return <span class="dim">null</span>
  return field.text.slice(0, 300) || <span class="dim">empty</span>
}

import type { TopicDetails } from '../../data.ts'
import type { KeyData, OfTopic } from '../../record-data.ts'
import { Committed, type Options, Select } from '../inputs.tsx'
import { useView } from '../loading.ts'
import { Facts, WhenLoaded } from '../parts.tsx'
import { ask, changeQuery, pathOf } from '../place.ts'
import { localTime, zone } from '../words.ts'
import { RecordTable } from './records.tsx'
import { ShownTopicId } from './shown-topic.ts'

interface KeysProps {
  readonly topic: TopicDetails
  /** The parameters for the server's route `key`. They are in the address, so a key has a link. */
  readonly query: URLSearchParams
}

const ENCODINGS: Options = [
  ['', 'text'],
  ['hex', 'hex'],
  ['base64', 'Base64'],
  ['schema', 'JSON for its schema'],
  ['int32', '32-bit integer'],
  ['int64', '64-bit integer'],
]

export function Keys({ topic, query }: KeysProps) {
  const { name, settings } = topic
  // A visitor who may not see the settings gets none; the broker then reports a missing index.
  const lacksIndex =
    settings.length > 0 &&
    !settings.some((each) => each.name === 'ottla.key.index' && each.value === 'true')
  if (lacksIndex) {
    return (
      <p class="empty">
        This topic has no key index. On Ottla,{' '}
        <code>ottla config set -t {name} ottla.key.index=true</code> builds one. Each record then
        needs a key.
      </p>
    )
  }
  const set = (parameter: string) => (value: string) =>
    ask(changeQuery(query, { [parameter]: value, before: '' }))
  const asOf = query.get('asOf') ?? ''
  const setAsOf = (text: string) => set('asOf')(text && `${Math.max(0, endOfSecond(text))}`)
  return (
    <>
      <div class="tools">
        <Committed kind="search" label="Key" state={[query.get('key') ?? '', set('key')]} />
        <Select
          aria-label="How the key is written"
          options={ENCODINGS}
          state={[query.get('encoding') ?? '', set('encoding')]}
        />
        <span class="check">
          <span class="dim">as of</span>
          <Committed
            kind="datetime-local"
            label="As of"
            state={[/^\d+$/.test(asOf) ? localTime(Number(asOf)) : '', setAsOf]}
          />
        </span>
        <span class="dim">{zone}</span>
      </div>
      {query.has('key') ? (
        <History topic={topic} query={query} />
      ) : (
        <p class="empty">Enter a key to see its committed records, the newest first.</p>
      )}
    </>
  )
}

/** Returns the last millisecond of the chosen second, so that its records are included. */
function endOfSecond(text: string): number {
  return new Date(text).getTime() + 999
}

function History({ topic: { name }, query }: KeysProps) {
  const loaded = useView<OfTopic<KeyData>>(`${pathOf('topics', name, 'key')}?${query}`)
  const turn = (label: string, before: string) => (
    <button type="button" onClick={() => ask(changeQuery(query, { before }))}>
      {label}
    </button>
  )
  const key = query.get('key') ?? ''
  const hint = key === key.trim() ? '' : ' The blank at its start or end counts as part of it.'
  const none = `The key has no record${query.has('asOf') ? ' as of that time' : ''}.${hint}`
  return (
    <WhenLoaded loaded={loaded}>
      {({ topicId, partition, expectedOffset, records, before }) => (
        <ShownTopicId.Provider value={topicId}>
          <Facts
            of={{
              Partition: partition,
              'Offset to expect next':
                expectedOffset < 0 ? '-1 (none, or deleted)' : expectedOffset,
            }}
          />
          {records.length === 0 && <p class="empty">{none}</p>}
          {records.length > 0 && <RecordTable topic={name} records={records} opened={() => {}} />}
          <div class="pager">
            {query.has('before') && turn('Newest', '')}
            {before !== undefined && turn('Older', `${before}`)}
          </div>
        </ShownTopicId.Provider>
      )}
    </WhenLoaded>
  )
}

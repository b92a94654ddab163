import { useLayoutEffect, useState } from 'preact/hooks'
import type { FieldData, OfTopic, RecordData } from '../../record-data.ts'
import { Opener } from '../dialog.tsx'
import { Json } from '../json.tsx'
import { type Loaded, useView } from '../loading.ts'
import { Facts, Heading, WhenLoaded } from '../parts.tsx'
import { ask, changeQuery, pathOf, placeOf, usePlace } from '../place.ts'
import { count, size, zonedTime } from '../words.ts'
import { CopyButtons } from './copy.tsx'
import { DecoderChoice, useDecoderQuery } from './decoders.tsx'
import { Redrive } from './redrive.tsx'
import { Resend, recordPlace } from './sending.tsx'
import { ShownTopicId, withTopicId } from './shown-topic.ts'

interface RecordProps {
  readonly topic: string
  readonly record: RecordData
}

/** A record is reloaded rarely, since only the outcome of its transaction can change. */
const REFRESH_MS = 30_000

export function RecordPage(place: Readonly<Record<'topic' | 'partition' | 'offset', string>>) {
  const { topic, partition, offset } = place
  const decoders = useDecoderQuery()
  const loaded = useRecord(pathOf('topics', topic, 'records', partition, offset), decoders)
  const around = changeQuery(new URLSearchParams(decoders), { partition, from: `offset:${offset}` })
  return (
    <ShownTopicId.Provider value={loaded.data?.topicId}>
      <Heading
        title={
          <>
            A record of <a href={placeOf('topics', topic)}>{topic}</a>
          </>
        }
      >
        <a class="button" href={`${placeOf('topics', topic)}?${around}`}>
          Read on from here
        </a>
        {loaded.data !== undefined && <RecordButtons topic={topic} record={loaded.data} />}
      </Heading>
      <DecoderChoice />
      <WhenLoaded loaded={loaded}>
        {(record) => (
          <>
            <Facts
              of={{
                Partition: record.partition,
                Offset: count(record.offset),
                Time: zonedTime(record.timestampMs, 'ms'),
                ...(record.transaction && {
                  Transaction: <Transaction state={record.transaction} />,
                }),
              }}
            />
            <RecordFields record={record} />
          </>
        )}
      </WhenLoaded>
    </ShownTopicId.Provider>
  )
}

/**
 * Loads a record, and puts the id of its topic into the address. Neither the page nor a link to it
 * then shows the record that a later topic of the same name has at this offset.
 */
function useRecord(path: string, decoders: string): Loaded<OfTopic<RecordData>> {
  const { query } = usePlace()
  const topicId = query.get('topicId') ?? undefined
  const loaded = useView<OfTopic<RecordData>>(withTopicId(path + decoders, topicId), REFRESH_MS)
  const [first, setFirst] = useState<{
    readonly path: string
    readonly data: OfTopic<RecordData>
  }>()
  useLayoutEffect(() => {
    const { data } = loaded
    if (topicId !== undefined || !data?.topicId) return
    setFirst({ path, data })
    ask(changeQuery(query, { topicId: data.topicId }), 'replaceState')
  }, [loaded.data, topicId])
  // The record stays on the page while it is loaded again under the new address.
  const isFirst = first?.path === path && first.data.topicId === topicId
  return isFirst ? { data: first.data, ...loaded } : loaded
}

export function RecordButtons({ topic, record }: RecordProps) {
  const { partition, offset, origin } = record
  const only = {
    partition: `${partition}`,
    from: `offset:${offset}`,
    until: `${partition}:${offset + 1}`,
  }
  return (
    <>
      <CopyButtons topic={topic} record={record} />
      <Opener label="Resend">
        {(close) => <Resend topic={topic} record={record} close={close} />}
      </Opener>
      {origin !== undefined && (
        <Opener label="Redrive">
          {(close) => <Redrive topic={topic} query={new URLSearchParams(only)} close={close} />}
        </Opener>
      )}
    </>
  )
}

export function RecordFields({
  record: { key, value, headers, origin },
}: Pick<RecordProps, 'record'>) {
  const isBare = origin !== undefined && key === null && value === null
  return (
    <div class="fields">
      {origin !== undefined && (
        <p>
          A dead letter for{' '}
          <a href={recordPlace(origin)}>
            offset {origin.offset} of {origin.topic}-{origin.partition}
          </a>
          {isBare ? ', without its key and value.' : '.'}
        </p>
      )}
      {!isBare && <Field name="key" field={key} />}
      {!isBare && <Field name="value" field={value} />}
      {headers.length > 0 && (
        <section>
          <h2>headers</h2>
          <dl class="headers">
            {headers.map((header) => (
              <>
                <dt>{header.name}</dt>
                <dd>
                  {header.value?.text ?? <span class="dim">null</span>}{' '}
                  {header.value?.isBinary && <span class="tag">binary</span>}
                </dd>
              </>
            ))}
          </dl>
        </section>
      )}
    </div>
  )
}

export function Transaction({ state }: { readonly state: NonNullable<RecordData['transaction']> }) {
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

function Field({ name, field }: { readonly name: string; readonly field: FieldData | null }) {
  const remarks = [
    field !== null && size(field.bytes),
    field?.schemaId !== undefined && `schema ${field.schemaId}`,
    field?.isBinary === true && 'binary',
    field?.isCut === true && 'only the beginning; a copy or an export has all',
  ]
  return (
    <section>
      <h2>
        {name} <span class="dim">{remarks.filter(Boolean).join(', ')}</span>
      </h2>
      <pre>{field === null ? <span class="dim">null</span> : <Json text={field.text} />}</pre>
    </section>
  )
}

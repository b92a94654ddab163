import type { FieldData, RecordData } from '../../record-data.ts'
import { Opener } from '../dialog.tsx'
import { Json } from '../json.tsx'
import { useView } from '../loading.ts'
import { Facts, Heading, WhenLoaded } from '../parts.tsx'
import { changeQuery, pathOf, placeOf } from '../place.ts'
import { count, size, time } from '../words.ts'
import { CopyButtons } from './copy.tsx'
import { DecoderChoice, useDecoderQuery } from './decoders.tsx'
import { Redrive } from './redrive.tsx'
import { Resend, recordPlace } from './sending.tsx'

interface RecordProps {
  readonly topic: string
  readonly record: RecordData
}

/** A record is reloaded rarely, since only the outcome of its transaction can change. */
const REFRESH_MS = 30_000

export function RecordPage(place: Readonly<Record<'topic' | 'partition' | 'offset', string>>) {
  const { topic, partition, offset } = place
  const decoders = useDecoderQuery()
  const loaded = useView<RecordData>(
    pathOf('topics', topic, 'records', partition, offset) + decoders,
    REFRESH_MS,
  )
  const around = changeQuery(new URLSearchParams(decoders), { partition, from: `offset:${offset}` })
  return (
    <>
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
                Time: time(record.timestampMs),
                ...(record.transaction && {
                  Transaction: <Transaction state={record.transaction} />,
                }),
              }}
            />
            <RecordFields record={record} />
          </>
        )}
      </WhenLoaded>
    </>
  )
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

import { useEffect, useState } from 'preact/hooks'
import {
  inSample,
  noteOn,
  percent,
  sampleText,
  type TopicAnalysis,
} from '../../../analysis/report.ts'
import { get, type Loaded } from '../loading.ts'
import { Facts, Table, Trouble } from '../parts.tsx'
import { pathOf } from '../place.ts'
import { count, size } from '../words.ts'

interface Analyzed {
  readonly analysis: TopicAnalysis
}

/** Shows a topic's analysis. It does not refresh itself, since it reads megabytes. */
export function Analysis({ name }: { readonly name: string }) {
  const [round, setRound] = useState(0)
  const [{ data, problem }, setLoaded] = useState<Loaded<TopicAnalysis>>({})
  useEffect(() => {
    const left = new AbortController()
    setLoaded({})
    void get<TopicAnalysis>(pathOf('topics', name, 'analysis'), left.signal).then((loaded) => {
      if (!left.signal.aborted) setLoaded(loaded)
    })
    return () => left.abort()
  }, [name, round])
  if (data === undefined && problem === undefined) {
    return (
      <p class="empty" role="status">
        Reading a sample …
      </p>
    )
  }
  return (
    <>
      <div class="tools">
        <button type="button" onClick={() => setRound(round + 1)}>
          Measure again
        </button>
        {data !== undefined && data.sample.records > 0 && (
          <span class="dim">Measured on {sampleText(data.sample)}.</span>
        )}
      </div>
      <Trouble problem={problem} />
      {data !== undefined && <Report analysis={data} />}
    </>
  )
}

function Report({ analysis }: Analyzed) {
  const { sample, findings } = analysis
  return (
    <>
      {findings.length > 0 && (
        <ul class="findings">
          {findings.map((each) => (
            <li key={each}>{each}</li>
          ))}
        </ul>
      )}
      {sample.records === 0 ? (
        <p class="empty">No committed records to measure.</p>
      ) : (
        [Fields, Sizes, Savings, Keys, Partitions].map((Part) => <Part analysis={analysis} />)
      )}
    </>
  )
}

function Share({ of }: { readonly of: number }) {
  return (
    <span class="share">
      <meter value={of} aria-hidden="true" />
      <span>{percent(of)}</span>
    </span>
  )
}

function Fields({ analysis: { fields, values, sample } }: Analyzed) {
  const head = values.decoded > 0 ? 'Estimated share of the values' : 'Share of the values'
  return (
    <>
      <h2>Fields</h2>
      <Table
        rows={fields}
        keyOf={({ path }) => path}
        empty="The values are not JSON objects, and have no known schema."
        columns={[
          { head: 'Field', cell: ({ path }) => path },
          { head, cell: ({ share }) => <Share of={share} /> },
          { head: 'Per record', isNumber: true, cell: ({ bytes }) => size(bytes / sample.records) },
          {
            head: 'Note',
            cell: (field) => noteOn(field) !== '' && <span class="tag busy">{noteOn(field)}</span>,
          },
        ]}
      />
      {fields.length > 0 && values.other > 0 && (
        <p class="dim">
          Values{inSample(sample)} that are left out: {count(values.other)}
        </p>
      )}
    </>
  )
}

function Sizes({ analysis: { sizes, sample } }: Analyzed) {
  const rows = Object.entries(sizes)
  const figures = ['mean', 'median', 'p90', 'p99', 'max'] as const
  return (
    <>
      <h2>Sizes{inSample(sample)}, before compression</h2>
      <Table
        rows={rows}
        keyOf={([part]) => part}
        empty=""
        columns={[
          { head: 'Part', cell: ([part]) => part },
          { head: 'Share', cell: ([, { share }]) => <Share of={share} /> },
          ...figures.map((figure) => ({
            head: figure.replace(/^m/, 'M'),
            isNumber: true,
            cell: ([, each]: (typeof rows)[number]) => size(each[figure]),
          })),
        ]}
      />
    </>
  )
}

function Savings({ analysis: { compression, compaction, sample } }: Analyzed) {
  const inUse = Object.entries(compression?.inUse ?? {})
  const about = sample.isWhole ? '' : 'about '
  return (
    <>
      <h2>Savings</h2>
      <Facts
        of={{
          'Compression now': inUse.map(([codec]) => codec).join(', '),
          'Records per batch': count(compression?.recordsPerBatch),
          'Compaction would save': compaction ? about + percent(compaction.estimatedSaving) : '–',
        }}
      />
      <Table
        rows={compression?.savings ?? []}
        keyOf={({ codec }) => codec}
        empty=""
        columns={[
          { head: 'Codec', cell: ({ codec }) => codec },
          { head: 'In the same batches', cell: ({ sameBatches }) => <Share of={sameBatches} /> },
          { head: 'In full batches', cell: ({ fullBatches }) => <Share of={fullBatches} /> },
        ]}
      />
    </>
  )
}

function Keys({ analysis: { keys, values, sample } }: Analyzed) {
  const scope = inSample(sample)
  return (
    <>
      <h2>Keys{scope}</h2>
      {scope !== '' && (
        <p class="dim">These are counts of {sampleText(sample)}. The topic may have many more.</p>
      )}
      <Facts
        of={{
          [`Distinct${scope}`]: count(keys.distinct),
          'Records without one': count(keys.recordsWithoutKey),
          Tombstones: count(values.tombstones),
        }}
      />
      <Table
        rows={keys.mostFrequent}
        keyOf={(each) => keys.mostFrequent.indexOf(each)}
        empty={`No key comes twice${scope}.`}
        columns={[
          { head: 'Most frequent', cell: ({ key }) => key || '(empty)' },
          { head: 'Share', cell: ({ share }) => <Share of={share} /> },
          { head: 'Records', isNumber: true, cell: ({ records }) => count(records) },
        ]}
      />
    </>
  )
}

function Partitions({ analysis: { partitions } }: Analyzed) {
  return (
    <>
      <h2>Partitions</h2>
      <Table
        rows={partitions.toSorted((left, right) => right.offsets - left.offsets)}
        keyOf={({ partition }) => partition}
        empty=""
        columns={[
          { head: 'Partition', cell: ({ partition }) => `Partition ${partition}` },
          { head: 'Share', cell: ({ share }) => <Share of={share} /> },
          { head: 'Offsets', isNumber: true, cell: ({ offsets }) => count(offsets) },
          { head: 'Size', isNumber: true, cell: ({ bytes }) => size(bytes ?? undefined) },
        ]}
      />
    </>
  )
}

import { useState } from 'preact/hooks'
import type { ExportSize } from '../../record-data.ts'
import { type Closing, Dialog } from '../dialog.tsx'
import { Choice, type Options } from '../inputs.tsx'
import { request, useView } from '../loading.ts'
import { WhenLoaded } from '../parts.tsx'
import { changeQuery, pathOf } from '../place.ts'
import { formatCount } from '../words.ts'
import { useDecoders } from './decoders.tsx'
import { useShownTopic } from './shown-topic.ts'

const FORMATS: Options = [
  ['jsonl', 'JSON Lines'],
  ['csv', 'CSV'],
]
const HINTS: Readonly<Record<string, string>> = {
  jsonl: 'Exact to the byte. ottla produce -J reads it back.',
  csv: 'For a spreadsheet, with commas between the cells. An apostrophe marks text that it would take for a formula, a number or a date.',
}
/** Counting reads the records, so it is repeated rarely. */
const COUNT_REFRESH_MS = 30_000

interface ExportProps extends Closing {
  readonly topic: string
  readonly query: URLSearchParams
}

export function Export({ topic, query, close }: ExportProps) {
  const [format, setFormat] = useState('jsonl')
  const decoders = useDecoders()
  const shown = useShownTopic()
  const pathTo = (view: string, more: Record<string, string> = {}) =>
    shown(`${pathOf('topics', topic, view)}?${changeQuery(query, more)}`)
  const loaded = useView<ExportSize>(pathTo('export-size', { count: 'true' }), COUNT_REFRESH_MS)
  const submit = async () => {
    await request(pathTo('export-size'))
    // The browser writes the stream to a file, and shows how far it is.
    const link = document.createElement('a')
    link.href = `api/${pathTo('export', { format, ...decoders })}`
    link.download = `${topic}.${format}`
    link.click()
    close()
  }
  const isFiltered = query.has('search') || query.has('field')
  return (
    <Dialog
      title={`Export ${topic}`}
      action="Download"
      isDisabled={loaded.problem !== undefined}
      {...{ submit, close }}
    >
      <Choice label="Format" options={FORMATS} state={[format, setFormat]} hint={HINTS[format]} />
      <WhenLoaded loaded={loaded}>
        {({ offsets, records }) => (
          <p>
            {records === undefined &&
              (isFiltered ? 'All that the search finds in up to ' : 'Up to ')}
            {formatCount(records ?? offsets, 'record')}, the oldest first and one partition after
            the other. Those of aborted and open transactions are left out, as for a consumer with
            isolation.level=read_committed.
          </p>
        )}
      </WhenLoaded>
    </Dialog>
  )
}

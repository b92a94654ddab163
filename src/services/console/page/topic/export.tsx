import { useState } from 'preact/hooks'
import type { ExportSize } from '../../record-data.ts'
import { type Closing, Dialog } from '../dialog.tsx'
import { Choice, type Options } from '../inputs.tsx'
import { request, useView } from '../loading.ts'
import { WhenLoaded } from '../parts.tsx'
import { changeQuery, pathOf } from '../place.ts'
import { formatCount } from '../words.ts'
import { useDecoders } from './decoders.tsx'

const FORMATS: Options = [
  ['jsonl', 'JSON Lines'],
  ['csv', 'CSV'],
]
const HINTS: Readonly<Record<string, string>> = {
  jsonl: 'Exact to the byte. ottla produce -J reads it back.',
  csv: 'For a spreadsheet, with commas between the cells. An apostrophe marks text that it would take for a formula, a number or a date.',
}

interface ExportProps extends Closing {
  readonly topic: string
  readonly query: URLSearchParams
}

export function Export({ topic, query, close }: ExportProps) {
  const [format, setFormat] = useState('jsonl')
  const decoders = useDecoders()
  const sizePath = `${pathOf('topics', topic, 'export-size')}?${query}`
  const loaded = useView<ExportSize>(sizePath)
  const submit = async () => {
    await request(sizePath)
    // The browser writes the stream to a file, and shows how far it is.
    const link = document.createElement('a')
    link.href = `api/${pathOf('topics', topic, 'export')}?${changeQuery(query, { format, ...decoders })}`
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
        {({ offsets }) => (
          <p>
            {isFiltered ? 'All that the search finds in' : 'Up to'} {formatCount(offsets, 'record')}
            , the oldest first and one partition after the other.
          </p>
        )}
      </WhenLoaded>
    </Dialog>
  )
}

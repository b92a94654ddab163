import { useState } from 'preact/hooks'
import type { SampleData } from '../../data.ts'
import { CopyButton } from '../clipboard.tsx'
import { Choice } from '../inputs.tsx'
import { Json } from '../json.tsx'
import { useView } from '../loading.ts'
import { Trouble } from '../parts.tsx'
import { pathOf } from '../place.ts'

interface SampleProps {
  readonly subject: string
  readonly version: number
}

/** A sample is reloaded rarely, since that of a version is always the same. */
const REFRESH_MS = 600_000

export function samplePath({ subject, version }: SampleProps, message: string): string {
  return `${pathOf('schemas', subject, version, 'sample')}?${new URLSearchParams({ message })}`
}

export function noSample({ whyNot }: SampleData): string {
  return `No sample can be made: ${whyNot}.`
}

export function Sample(props: SampleProps) {
  const [message, setMessage] = useState('')
  const first = useView<SampleData>(samplePath(props, ''), REFRESH_MS)
  const other = useView<SampleData>(message ? samplePath(props, message) : undefined, REFRESH_MS)
  const { data, problem } = message ? other : first
  const messages = first.data?.messages ?? []
  const json = data?.json
  return (
    <>
      <h2>Sample value</h2>
      <div class="tools">
        {messages.length > 1 && (
          <Choice
            label="Message"
            state={[message, setMessage]}
            options={messages.map((name, at) => [at === 0 ? '' : name, name])}
          />
        )}
        {json !== undefined && (
          <CopyButton key={json} label="Copy sample" load={() => [json, 'The sample is copied.']} />
        )}
      </div>
      <Trouble problem={problem} />
      {data?.whyNot !== undefined && <p class="dim">{noSample(data)}</p>}
      {json !== undefined && (
        <pre class="schema">
          <Json text={json} />
        </pre>
      )}
    </>
  )
}

import { DECODERS } from '../../record-data.ts'
import { Select } from '../inputs.tsx'
import { ask, changeQuery, usePlace } from '../place.ts'

const PARTS = ['key', 'value', 'header']

/** Returns the parameters that name a decoder for each part of a record, from the address. */
export function useDecoders(): Record<string, string> {
  const { query } = usePlace()
  const names = PARTS.map((part) => `${part}Decoder`)
  return Object.fromEntries(names.map((name) => [name, query.get(name) ?? 'auto']))
}

/** Returns the decoders other than `auto`, as the end of an address. */
export function useDecoderQuery(): string {
  const chosen = Object.entries(useDecoders()).filter(([, decoder]) => decoder !== 'auto')
  return chosen.length === 0 ? '' : `?${new URLSearchParams(chosen)}`
}

export function DecoderChoice() {
  const { query } = usePlace()
  return (
    <div class="tools">
      <span class="dim">Decode</span>
      {PARTS.map((part) => (
        <Select
          key={part}
          aria-label={`Decoder of ${part}s`}
          options={DECODERS.map((each) => [each, `${part}s: ${each}`])}
          state={[
            query.get(`${part}Decoder`) ?? 'auto',
            (chosen) => ask(changeQuery(query, { [`${part}Decoder`]: chosen })),
          ]}
        />
      ))}
    </div>
  )
}

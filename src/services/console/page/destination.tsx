import { useState } from 'preact/hooks'
import { Choice, type Options, Text } from './inputs.tsx'
import { localTime, zone } from './words.ts'

/** Returns the fields that choose a place in a log, and the parameter `to` for it. */
export function useDestination(label: string, options: Options) {
  const kindState = useState(options[0]?.[0] ?? '')
  const timeState = useState(localTime(Date.now() - 3_600_000))
  const numberState = useState('')
  const [[kind], [chosenTime], [number]] = [kindState, timeState, numberState]
  const hasNumber = kind === 'offset' || kind === 'by'
  const fields = (
    <div class="pair">
      <Choice label={label} state={kindState} options={options} />
      {kind === 'time' && (
        <Text label="Time" hint={`In ${zone}`} kind="datetime-local" state={timeState} isRequired />
      )}
      {kind === 'offset' && (
        <Text label="Offset" kind="number" min={0} state={numberState} isRequired />
      )}
      {kind === 'by' && (
        <Text
          label="Records"
          hint="Negative to go back"
          kind="number"
          state={numberState}
          isRequired
        />
      )}
    </div>
  )
  const amount = hasNumber ? Number(number) : Math.max(0, new Date(chosenTime).getTime())
  return { fields, to: hasNumber || kind === 'time' ? `${kind}:${amount}` : kind }
}

import { useState } from 'preact/hooks'
import type { QueryData, QueryOutcome } from '../../../sql/data.ts'
import { type Closing, Dialog } from '../dialog.tsx'
import { Text } from '../inputs.tsx'
import { change } from '../loading.ts'
import { notify } from '../notices.tsx'
import { pathOf, placeOf } from '../place.ts'

const EXAMPLE = `CREATE TABLE orders (id INT, total INT);
INSERT INTO large_orders SELECT id, total FROM orders WHERE total > 100;`

/** `script` is what the form is filled with at first. */
export function CreateQuery({ script = '', close }: Closing & { readonly script?: string }) {
  const name = useState('')
  const sql = useState(script)
  const submit = async () => {
    const chosen = name[0].trim()
    const { isChanged } = await change<QueryOutcome>('queries', { name: chosen, sql: sql[0] })
    notify(`The query ${chosen} ${isChanged ? 'is created' : 'exists already, with this script'}.`)
    close()
    location.hash = placeOf('sql', 'queries', chosen)
  }
  return (
    <Dialog title="Create a continuous query" action="Create" {...{ submit, close }}>
      <Text label="Name" state={name} isRequired />
      <Text
        label="Script"
        rows={14}
        state={sql}
        isRequired
        placeholder={EXAMPLE}
        hint="It starts at once, and runs in the cluster until you stop it."
      />
    </Dialog>
  )
}

export function EditQuery({ query, close }: Closing & { readonly query: QueryData }) {
  const { name } = query
  const [basis] = useState(query.sql)
  const sql = useState(basis)
  const submit = async () => {
    const path = pathOf('queries', name)
    const { isChanged } = await change<QueryOutcome>(path, { sql: sql[0], basis })
    notify(`The script of ${name} is ${isChanged ? 'replaced' : 'unchanged'}.`)
    close()
  }
  return (
    <Dialog title={`Edit ${name}`} action="Replace" {...{ submit, close }}>
      <Text
        label="Script"
        rows={16}
        state={sql}
        isRequired
        hint="The query keeps its position and its state. A script that does not fit them is refused."
      />
    </Dialog>
  )
}

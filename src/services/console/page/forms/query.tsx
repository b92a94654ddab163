import { useState } from 'preact/hooks'
import type { QueryData } from '../../../sql/data.ts'
import { type Closing, Dialog } from '../dialog.tsx'
import { Text } from '../inputs.tsx'
import { change } from '../loading.ts'
import { notify } from '../notices.tsx'
import { pathOf } from '../place.ts'

export function EditQuery({ query, close }: Closing & { readonly query: QueryData }) {
  const sql = useState(query.sql)
  const submit = async () => {
    await change(pathOf('queries', query.name), { sql: sql[0] })
    notify(`The script of ${query.name} is replaced.`)
    close()
  }
  return (
    <Dialog title={`Edit ${query.name}`} action="Replace" {...{ submit, close }}>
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

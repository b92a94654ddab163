import { useEffect, useState } from 'preact/hooks'
import { type Closing, Dialog } from '../dialog.tsx'
import { Text } from '../inputs.tsx'
import { change, useView } from '../loading.ts'
import { notify } from '../notices.tsx'
import { Trouble } from '../parts.tsx'
import { pathOf, placeOf } from '../place.ts'

const EXAMPLE = `connector.class=io.confluent.connect.s3.S3SinkConnector
topics=orders
store.url=file:///tmp/lake
format.class=io.confluent.connect.s3.format.json.JsonFormat
flush.size=1000`

export function CreateConnector({ close }: Closing) {
  const [name, config] = [useState(''), useState('')]
  const submit = async () => {
    await change('connectors', { name: name[0].trim(), config: config[0] })
    notify(`The connector ${name[0].trim()} is created.`)
    close()
    location.hash = placeOf('connectors', name[0].trim())
  }
  return (
    <Dialog title="Create a connector" action="Create" {...{ submit, close }}>
      <Text label="Name" state={name} isRequired />
      <Text
        label="Config"
        rows={12}
        state={config}
        isRequired
        placeholder={EXAMPLE}
        hint="The keys of Kafka Connect: one key=value on each line, or a JSON object"
      />
    </Dialog>
  )
}

export function EditConnector({ name, close }: Closing & { readonly name: string }) {
  const path = pathOf('connectors', name, 'config')
  const [basis, setBasis] = useState<object>()
  // The config is loaded only once, so that it does not change under the visitor's hands.
  const { data, problem } = useView<object>(basis === undefined ? path : undefined)
  useEffect(() => data && setBasis(data), [data])
  const [draft, setDraft] = useState<string>()
  const config = draft ?? (basis === undefined ? '' : JSON.stringify(basis, null, 2))
  const submit = async () => {
    await change(path, { config, basis })
    notify(`The config of ${name} is saved.`)
    close()
  }
  return (
    <Dialog
      title={`Edit ${name}`}
      action="Save"
      isDisabled={basis === undefined}
      {...{ submit, close }}
    >
      <Trouble problem={problem} />
      <Text
        label="Config"
        rows={16}
        state={[config, setDraft]}
        isRequired
        hint="JSON, or one key=value on each line. A value that reads [hidden] stays as it is. A change restarts a connector that runs."
      />
    </Dialog>
  )
}

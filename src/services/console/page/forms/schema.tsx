import { useState } from 'preact/hooks'
import type { Registered } from '../../../listings.ts'
import type { SchemaData } from '../../data.ts'
import { type Closing, Dialog } from '../dialog.tsx'
import { Choice, pairsIn, Text } from '../inputs.tsx'
import { jsonParts } from '../json-parts.ts'
import { change, Problem } from '../loading.ts'
import { notify } from '../notices.tsx'
import { pathOf, placeOf } from '../place.ts'

export const TYPES: Readonly<Record<string, string>> = {
  AVRO: 'Avro',
  PROTOBUF: 'Protobuf',
  JSON: 'JSON Schema',
}

const LEVELS = [
  ...['BACKWARD', 'FORWARD', 'FULL'].flatMap((each) => [each, `${each}_TRANSITIVE`]),
  'NONE',
]

interface RegisterProps extends Closing {
  readonly subject?: string
  /** The version of the schema that the form is filled with at first. */
  readonly basis?: SchemaData
}

export function RegisterSchema({ subject, basis, close }: RegisterProps) {
  const name = useState(subject ?? '')
  const type = useState(basis?.schemaType ?? 'AVRO')
  const schema = useState(() =>
    jsonParts(basis?.schema ?? '')
      .map(({ text }) => text)
      .join(''),
  )
  const references = useState(
    basis?.references.map((each) => `${each.name}=${each.subject}:${each.version}`).join('\n') ??
      '',
  )
  const submit = async () => {
    const chosen = subject ?? name[0].trim()
    const { version, latest, isNew } = await change<Registered>('schemas', {
      name: chosen,
      schemaType: type[0],
      schema: schema[0],
      references: pairsIn(references[0], 'references').map(({ name, value }) => {
        const parts = value.trim().split(':')
        const number = parts.pop() ?? ''
        if (parts.length > 0 && /^\d{1,9}$/.test(number)) {
          return { name, version: Number(number), subject: parts.join(':') }
        }
        throw new Problem(
          `A reference must be NAME=SUBJECT:VERSION, and “${name}=${value}” is not.`,
        )
      }),
    })
    const older = version < latest ? ` Version ${latest} stays the latest.` : ''
    notify(
      isNew
        ? `The schema is registered as version ${version} of ${chosen}.`
        : `This is version ${version} of ${chosen}, so nothing is registered.${older}`,
    )
    close()
    location.hash = placeOf('schemas', chosen) + (version < latest ? `?version=${version}` : '')
  }
  return (
    <Dialog
      title={subject === undefined ? 'Register a schema' : `New version of ${subject}`}
      action="Register"
      {...{ submit, close }}
    >
      <div class="pair">
        {subject === undefined && (
          <Text
            label="Subject"
            state={name}
            isRequired
            hint="For the values of a topic: TOPIC-value"
          />
        )}
        <Choice label="Type" state={type} options={Object.entries(TYPES)} />
      </div>
      <Text label="Schema" rows={14} state={schema} isRequired />
      <Text
        label="References"
        rows={2}
        state={references}
        hint="One on each line, as NAME=SUBJECT:VERSION"
      />
    </Dialog>
  )
}

export function SetCompatibility({
  subject,
  level,
  close,
}: Closing & Readonly<Record<'subject' | 'level', string>>) {
  const [basis] = useState(level)
  const chosen = useState(level)
  const submit = async () => {
    await change(pathOf('schemas', subject), { compatibility: chosen[0], basis })
    notify(`The compatibility of ${subject} is ${chosen[0]}.`)
    close()
  }
  return (
    <Dialog title={`Compatibility of ${subject}`} action="Save" {...{ submit, close }}>
      <Choice
        label="Level"
        state={chosen}
        options={LEVELS.map((each) => [each, each])}
        hint="With BACKWARD, a new version must be able to read the records of the last one. FORWARD asks the opposite, and FULL both. TRANSITIVE checks all versions."
      />
    </Dialog>
  )
}

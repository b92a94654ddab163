import { useState } from 'preact/hooks'
import type { SettingData, TopicDetails } from '../../data.ts'
import { type Closing, Dialog, Opener } from '../dialog.tsx'
import { Check, Text } from '../inputs.tsx'
import { change, request } from '../loading.ts'
import { notify } from '../notices.tsx'
import { Table } from '../parts.tsx'
import { pathOf } from '../place.ts'
import { duration, size } from '../words.ts'
import { useShownTopic } from './shown-topic.ts'

/** Matches the settings that decide which records a topic keeps. */
const DELETES_RECORDS = /retention|cleanup\.policy|compaction/

const UNITS = 'Give milliseconds, or a time such as 30s, 12h or 3d.'

export function Settings({ topic }: { readonly topic: TopicDetails }) {
  const ownFirst = topic.settings.toSorted(
    (left, right) =>
      Number(left.isDefault) - Number(right.isDefault) || (left.name < right.name ? -1 : 1),
  )
  return (
    <Table
      rows={ownFirst}
      keyOf={({ name }) => name}
      empty="The cluster does not show the settings."
      columns={[
        {
          head: 'Setting',
          cell: ({ name, documentation }) => <span title={documentation}>{name}</span>,
        },
        {
          head: 'Value',
          cell: ({ name, value, isDefault }) => (
            <>
              <span class={isDefault ? 'dim' : undefined}>{explained(name, value)}</span>{' '}
              {!isDefault && <span class="tag">set here</span>}
            </>
          ),
        },
        {
          head: 'Change',
          isPlain: true,
          isNumber: true,
          cell: (setting) => (
            <Opener label="Change" name={`Change ${setting.name}`} look="small">
              {(close) => <Configure topic={topic.name} setting={setting} close={close} />}
            </Opener>
          ),
        },
      ]}
    />
  )
}

/** Formats a setting's value with a readable form, such as `604800000 (7 d)`. */
function explained(name: string, value: string | null): string {
  if (value === null || value === '') return value === null ? '(secret)' : '(empty)'
  if (!/^\d{4,14}$/.test(value)) return value
  if (name.endsWith('.ms')) return `${value} (${duration(Number(value) / 1_000)})`
  return name.endsWith('.bytes') ? `${value} (${size(Number(value))})` : value
}

interface ConfigureProps extends Closing {
  readonly topic: string
  readonly setting: SettingData
}

function Configure({ topic, setting, close }: ConfigureProps) {
  const { name, documentation } = setting
  const [basis] = useState(setting.value)
  const [value, setValue] = useState(basis ?? '')
  const [isDefault, setIsDefault] = useState(false)
  const shown = useShownTopic()
  const path = pathOf('topics', topic, 'settings')
  const [plan, setPlan] = useState<{ readonly value: string | null }>()
  const isReviewed = plan !== undefined
  const submit = async () => {
    if (plan === undefined) {
      const query = new URLSearchParams({
        setting: name,
        ...(!isDefault && { value: value.trim() }),
      })
      return setPlan(await request(`${path}?${query}`))
    }
    const settings = [{ name, value: plan.value, basis }]
    await change(shown(path), { settings })
    notify(`${name} of ${topic} is changed.`)
    close()
  }
  return (
    <Dialog
      title={`Change ${name}`}
      action={isReviewed ? 'Change' : 'Review'}
      isDestructive={isReviewed && DELETES_RECORDS.test(name)}
      back={isReviewed ? () => setPlan(undefined) : undefined}
      {...{ submit, close }}
    >
      {isReviewed ? (
        <>
          <p>
            In {topic}, it changes from <strong>{explained(name, basis)}</strong> to{' '}
            <strong>
              {plan.value === null ? 'the default of the cluster' : explained(name, plan.value)}
            </strong>
            .
          </p>
          {DELETES_RECORDS.test(name) && plan.value !== '-1' && (
            <p class="warning">Records that the topic then need not keep are deleted for good.</p>
          )}
        </>
      ) : (
        <>
          {!isDefault && (
            <Text
              label="Value"
              hint={name.endsWith('.ms') ? `${documentation ?? ''} ${UNITS}` : documentation}
              state={[value, setValue]}
            />
          )}
          {!setting.isDefault && (
            <Check label="Use the default of the cluster" state={[isDefault, setIsDefault]} />
          )}
        </>
      )}
    </Dialog>
  )
}

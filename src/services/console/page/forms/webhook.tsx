import { useState } from 'preact/hooks'
import type { WebhookRow } from '../../../listings.ts'
import { type Closing, Dialog } from '../dialog.tsx'
import { Check, Choice, pairsIn, type State, Text, useFields } from '../inputs.tsx'
import { change, Problem } from '../loading.ts'
import { notify } from '../notices.tsx'
import { pathOf, placeOf } from '../place.ts'
import { inFormWords } from './webhook-words.ts'

/** Creates a webhook, or edits one. It sends only what was changed, so all else stays as it is. */
export function WebhookForm({ webhook, close }: Closing & { readonly webhook?: WebhookRow }) {
  const isNew = webhook === undefined
  const { field, changes } = useFields({
    ...{ name: '', topic: '', from: 'end', url: '', secret: '', headers: '' },
    deadLetterTopic: '',
    filter: webhook?.filter ?? '',
    payload: webhook?.payload ?? 'json',
    order: webhook?.orderedByKey ? 'key' : 'any',
    concurrency: `${webhook?.concurrency ?? ''}`,
    maxAttempts: `${webhook?.maxAttempts ?? ''}`,
  })
  const [basis] = useState(webhook?.revision)
  const dropsHeaders = useState(false)
  const submit = async () => {
    const { headers, order, concurrency, maxAttempts, ...texts } = changes
    const pairs = pairsIn(headers ?? '', 'headers').map(({ name, value }) => [name, value])
    await change(isNew ? 'webhooks' : pathOf('webhooks', webhook.name), {
      ...texts,
      basis,
      headers: pairs.length > 0 || dropsHeaders[0] ? Object.fromEntries(pairs) : undefined,
      orderedByKey: order && order === 'key',
      concurrency: concurrency && Number(concurrency),
      maxAttempts: Number(maxAttempts) || maxAttempts,
    }).catch(({ message }: Problem) => {
      throw new Problem(inFormWords(message))
    })
    const name = webhook?.name ?? texts.name ?? ''
    notify(`The webhook ${name} is ${isNew ? 'created' : 'changed'}.`)
    close()
    location.hash = placeOf('webhooks', name)
  }
  const kept = isNew ? '' : 'stays as it is'
  return (
    <Dialog
      title={isNew ? 'Create a webhook' : `Edit ${webhook.name}`}
      action={isNew ? 'Create' : 'Save'}
      {...{ submit, close }}
    >
      {isNew && (
        <div class="pair">
          <Text label="Name" state={field('name')} isRequired />
          <Text label="Topic" state={field('topic')} isRequired />
        </div>
      )}
      <Text label="URL" state={field('url')} isRequired={isNew} placeholder={kept} />
      <Text
        label="Secret"
        state={field('secret')}
        placeholder={kept || 'a random one, which is not shown'}
        hint={
          <>
            It signs the requests. <code>echo whsec_$(openssl rand -base64 32)</code> makes one.
          </>
        }
      />
      <Text
        label="Headers"
        rows={2}
        state={field('headers')}
        placeholder={isNew ? '' : 'stay as they are'}
        hint="One on each line, such as authorization=Bearer TOKEN"
      />
      {Boolean(webhook?.headerNames.length) && (
        <Check
          label={`Remove the present headers: ${webhook?.headerNames.join(', ')}`}
          state={dropsHeaders}
        />
      )}
      <div class="pair">
        <Text label="Filter" state={field('filter')} placeholder="all records" />
        {isNew && (
          <Choice
            label="Begin with"
            state={field('from')}
            options={[
              ['end', 'new records'],
              ['start', 'the oldest record'],
            ]}
          />
        )}
      </div>
      <DeliveryFields {...{ field, isNew }} />
    </Dialog>
  )
}

interface DeliveryProps {
  readonly field: (
    name: 'payload' | 'order' | 'concurrency' | 'maxAttempts' | 'deadLetterTopic',
  ) => State
  readonly isNew: boolean
}

function DeliveryFields({ field, isNew }: DeliveryProps) {
  return (
    <>
      <div class="pair">
        <Choice
          label="Payload"
          state={field('payload')}
          options={[
            ['json', 'the record as JSON'],
            ['raw', 'only its value'],
          ]}
        />
        <Choice
          label="Order"
          state={field('order')}
          options={[
            ['any', 'any'],
            ['key', 'by key'],
          ]}
        />
        <Text
          label="Concurrency"
          kind="number"
          min={1}
          state={field('concurrency')}
          placeholder="default"
          isRequired={!isNew}
        />
        <Text
          label="Attempts"
          state={field('maxAttempts')}
          placeholder="default"
          isRequired={!isNew}
          hint="A number, or unlimited"
        />
      </div>
      {isNew && (
        <Text
          label="Topic for dead letters"
          state={field('deadLetterTopic')}
          placeholder="dlq.webhooks.NAME"
        />
      )}
    </>
  )
}

import { useContext } from 'preact/hooks'
import type { WebhookRow } from '../../../listings.ts'
import { webhookStanding } from '../../../webhooks/standing.ts'
import { Confirm } from '../confirm.tsx'
import { Opener } from '../dialog.tsx'
import { WebhookForm } from '../forms/webhook.tsx'
import { useView } from '../loading.ts'
import { Facts, Heading, WhenLoaded } from '../parts.tsx'
import { type PageAddress, pathOf, placeOf } from '../place.ts'
import { ServiceList, Session, WithService } from '../service.tsx'
import { count, formatCount, zonedTime } from '../words.ts'
import { WorkNotices } from '../work-notices.tsx'

const TAG_CLASSES = {
  active: 'good',
  paused: '',
  disabled: 'bad',
  'held up': 'bad',
  failing: 'bad',
  retrying: 'busy',
}

export function Page({ parts: [name], query }: PageAddress) {
  const isOn = useContext(Session)?.services?.includes('http')
  if (isOn && name !== undefined) return <Webhook key={name} name={name} />
  return (
    <>
      <Heading title="Webhooks">
        {isOn && (
          <Opener label="Create a webhook" look="primary">
            {(close) => <WebhookForm close={close} />}
          </Opener>
        )}
      </Heading>
      <WithService service="http" title="the HTTP gateway, which sends webhooks">
        <ServiceList<WebhookRow>
          path="webhooks"
          noun="webhook"
          query={query}
          keyOf={(row) => row.name}
          empty="There are no webhooks yet. A webhook sends each record of a topic to a URL."
          columns={[
            {
              head: 'Webhook',
              cell: (row) => <a href={placeOf('webhooks', row.name)}>{row.name}</a>,
            },
            { head: 'State', isPlain: true, cell: tagOf },
            { head: 'Topic', cell: ({ topic }) => <a href={placeOf('topics', topic)}>{topic}</a> },
            { head: 'Receiver', cell: ({ origin }) => origin },
            { head: 'Next attempt', cell: nextAttemptOf },
            { head: 'Lag', isNumber: true, cell: ({ lag }) => count(lag) },
            { head: 'Dead letters', isNumber: true, cell: ({ deadLetters }) => count(deadLetters) },
          ]}
        />
      </WithService>
    </>
  )
}

function Webhook({ name }: { readonly name: string }) {
  const loaded = useView<WebhookRow>(pathOf('webhooks', name))
  return (
    <>
      <Heading title={name}>{loaded.data && <Buttons webhook={loaded.data} />}</Heading>
      <WhenLoaded loaded={loaded}>{(webhook) => <Details webhook={webhook} />}</WhenLoaded>
    </>
  )
}

function Details({ webhook }: { readonly webhook: WebhookRow }) {
  const { topic, deadLetterTopic, filter, lastFailure, redrive } = webhook
  return (
    <>
      <WorkNotices of={webhook.notices} />
      <Facts
        of={{
          State: tagOf(webhook),
          ...(webhook.nextAttemptAt !== null && { 'Next attempt': nextAttemptOf(webhook) }),
          Lag: count(webhook.lag),
          'Dead letters': count(webhook.deadLetters),
          'Lost records': count(webhook.lostRecords),
          ...(redrive && {
            Redriven: `${count(redrive.done)} of ${count(redrive.total)}, ${count(redrive.failed)} failed`,
          }),
          Owner: webhook.owner ?? '–',
        }}
      />
      {lastFailure && (
        <p class="warning">
          Last failure, at {zonedTime(lastFailure.time)}: {lastFailure.reason}
        </p>
      )}
      <h2>Settings</h2>
      <Facts
        of={{
          Topic: <a href={placeOf('topics', topic)}>{topic}</a>,
          Receiver: webhook.origin,
          Filter: filter === '' ? '–' : <code>{filter}</code>,
          Payload: webhook.payload,
          Headers: webhook.headerNames.join(', ') || '–',
          Concurrency: count(webhook.concurrency),
          Order: webhook.orderedByKey ? 'by key' : 'any',
          Attempts: webhook.maxAttempts,
          'Topic for dead letters': (
            <a href={placeOf('topics', deadLetterTopic)}>{deadLetterTopic}</a>
          ),
        }}
      />
      <p class="dim">
        The secret, the values of headers and the path of the URL are never shown here.
      </p>
    </>
  )
}

function Buttons({ webhook }: { readonly webhook: WebhookRow }) {
  const { name, state, deadLetters } = webhook
  const path = pathOf('webhooks', name)
  return (
    <>
      <Opener label="Edit">{(close) => <WebhookForm webhook={webhook} close={close} />}</Opener>
      {state === 'active' ? (
        <Confirm
          verb="Pause"
          what={name}
          request={[`${path}/pause`, {}]}
          done={`${name} is paused.`}
        >
          Its records wait in the topic, for as long as the topic keeps them.
        </Confirm>
      ) : (
        <Confirm
          verb="Resume"
          what={name}
          request={[`${path}/resume`, {}]}
          done={`${name} is resumed.`}
        >
          It sends the records that have waited.
        </Confirm>
      )}
      {webhook.nextAttemptAt !== null && (
        <Confirm
          verb="Try now"
          title={`Try the records of ${name} now`}
          what={name}
          request={[`${path}/retry`, {}]}
          done={`The records of ${name} are due now.`}
        >
          Each record that has failed gets its next attempt at once. If that is its last one and
          fails too, it becomes a dead letter. A receiver’s Retry-After still holds.
        </Confirm>
      )}
      {Boolean(deadLetters) && (
        <Confirm
          verb="Redrive"
          what={name}
          request={[`${path}/redrive`, {}]}
          done="The redrive has begun."
        >
          This sends its {formatCount(deadLetters ?? 0, 'dead letter')} to the receiver again.
        </Confirm>
      )}
      <Confirm
        verb="Delete"
        what={name}
        request={[path, {}, 'DELETE']}
        done={`The webhook ${name} is deleted.`}
        next={placeOf('webhooks')}
      >
        The records that it has not sent yet will never be sent. Its dead letters stay.
      </Confirm>
    </>
  )
}

function tagOf(webhook: WebhookRow) {
  const standing = webhookStanding(webhook)
  return <span class={`tag ${TAG_CLASSES[standing]}`}>{standing}</span>
}

function nextAttemptOf({ nextAttemptAt }: WebhookRow): string {
  return nextAttemptAt === null ? '–' : zonedTime(nextAttemptAt)
}

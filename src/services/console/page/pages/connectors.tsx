import type { ConnectorData } from '../../../connect/rest/data.ts'
import { phaseText, stateOf } from '../../../connect/rest/progress-text.ts'
import type { State } from '../../../connect/runtime/states.ts'
import { Confirm } from '../confirm.tsx'
import { Opener, useKeptForDialog } from '../dialog.tsx'
import { CreateConnector, EditConnector } from '../forms/connector.tsx'
import { useView } from '../loading.ts'
import { Facts, Heading, Table, WhenLoaded } from '../parts.tsx'
import { type PageAddress, pathOf, placeOf } from '../place.ts'
import { ServiceButtons, UnlessRunning } from '../service.tsx'
import { count, size, zonedTime } from '../words.ts'
import { WorkNotices } from '../work-notices.tsx'

const TAG_CLASSES: Readonly<Record<State, string>> = {
  RUNNING: 'good',
  UNASSIGNED: 'busy',
  RESTARTING: 'busy',
  FAILED: 'bad',
  PAUSED: '',
  STOPPED: '',
}

export function Page({ parts: [name] }: PageAddress) {
  const loaded = useView<readonly ConnectorData[]>('connectors')
  const found = useKeptForDialog(loaded.data?.find(({ status }) => status.name === name))
  return (
    <>
      <Heading title={name ?? 'Connectors'}>
        <ServiceButtons service="connect">
          {name === undefined && (
            <Opener label="Create a connector" look="primary">
              {(close) => <CreateConnector close={close} />}
            </Opener>
          )}
          {found && <Buttons key={name} connector={found} />}
        </ServiceButtons>
      </Heading>
      <WhenLoaded loaded={loaded}>
        {(all) => {
          if (name === undefined) {
            return (
              <>
                {all.map((each) => (
                  <Notes key={each.status.name} connector={each} lead={`${each.status.name}: `} />
                ))}
                <Connectors all={all} />
              </>
            )
          }
          if (found === undefined) return <p class="empty">There is no connector “{name}”.</p>
          return <Details connector={found} />
        }}
      </WhenLoaded>
    </>
  )
}

function Connectors({ all }: { readonly all: readonly ConnectorData[] }) {
  return (
    <Table
      rows={all}
      keyOf={({ status }) => status.name}
      empty={
        <>
          There are no connectors yet.{' '}
          <UnlessRunning service="connect">
            They need a worker, such as <code>ottla serve --with connect</code>.
          </UnlessRunning>
        </>
      }
      columns={[
        {
          head: 'Connector',
          cell: ({ status: { name } }) => <a href={placeOf('connectors', name)}>{name}</a>,
        },
        { head: 'Type', cell: ({ status }) => status.type },
        { head: 'State', cell: tagOf },
        { head: 'Worker', cell: workerOf },
        { head: 'Records', isNumber: true, cell: ({ progress }) => count(progress.records) },
        { head: 'Lag', isNumber: true, cell: lagOf },
      ]}
    />
  )
}

function Details({ connector }: { readonly connector: ConnectorData }) {
  const { status, progress, className, reads, deadLetters, lastError, creator } = connector
  const links = (topics: readonly string[]) =>
    topics.map((topic, at) => [at > 0 && ', ', <a href={placeOf('topics', topic)}>{topic}</a>])
  return (
    <>
      <Notes connector={connector} />
      <Facts
        of={{
          State: tagOf(connector),
          Worker: workerOf(connector),
          Records: count(progress.records),
          ...(progress.skipped > 0 && { Skipped: count(progress.skipped) }),
          Lag: lagOf(connector),
          Restarts: count(progress.restarts),
          ...(creator !== null && { Creator: creator }),
        }}
      />
      <Facts
        of={{
          Class: <span title={className}>{className.replace(/^.*\./, '')}</span>,
          ...(reads.length > 0 && { Reads: links(reads) }),
          ...(deadLetters !== null && { 'Dead letters': links([deadLetters]) }),
          ...(status.type === 'sink' && {
            Group: <a href={placeOf('groups', `connect-${status.name}`)}>connect-{status.name}</a>,
          }),
        }}
      />
      {lastError !== null && stateOf(status) !== 'FAILED' && progress.problem === null && (
        <p class="warning">
          Last error, at {zonedTime(lastError.time)}: {lastError.message}
        </p>
      )}
    </>
  )
}

function Buttons({ connector: { status } }: { readonly connector: ConnectorData }) {
  const { name } = status
  const path = pathOf('connectors', name)
  const isHalted = ['PAUSED', 'STOPPED'].includes(stateOf(status))
  return (
    <>
      <Opener label="Edit">{(close) => <EditConnector name={name} close={close} />}</Opener>
      {isHalted ? (
        <Confirm
          verb="Resume"
          what={name}
          request={[`${path}/resume`, {}]}
          done={`${name} is resumed.`}
        >
          It goes on from its stored offsets.
        </Confirm>
      ) : (
        <Confirm
          verb="Pause"
          what={name}
          request={[`${path}/pause`, {}]}
          done={`${name} is paused.`}
        >
          It copies nothing until it is resumed.
        </Confirm>
      )}
      {!isHalted && (
        <Confirm
          verb="Restart"
          what={name}
          request={[`${path}/restart`, {}]}
          done={`${name} restarts.`}
        >
          Its task starts again from its stored offsets.
        </Confirm>
      )}
      <Confirm
        verb="Delete"
        what={name}
        request={[path, {}, 'DELETE']}
        done={`The connector ${name} is deleted.`}
        next={placeOf('connectors')}
      >
        This deletes its config. Its offsets stay for a later connector of this name.
      </Confirm>
    </>
  )
}

function tagOf({ status, progress }: ConnectorData) {
  const state = stateOf(status)
  if (state !== 'FAILED' && progress.problem !== null) {
    return <span class="tag busy">{state === 'RESTARTING' ? 'retrying' : 'waiting'}</span>
  }
  return <span class={`tag ${TAG_CLASSES[state]}`}>{state.toLowerCase()}</span>
}

function workerOf({ status }: ConnectorData): string {
  return status.connector.worker_id || '–'
}

function lagOf({ progress: { lag, lagBytes } }: ConnectorData): string {
  return lagBytes === null ? count(lag ?? undefined) : size(lagBytes)
}

/** Shows a connector's notices outside the table, which they would squeeze. */
function Notes({
  connector,
  lead = '',
}: {
  readonly connector: ConnectorData
  readonly lead?: string
}) {
  const phase = phaseText(connector.progress)
  return (
    <>
      <WorkNotices of={connector.progress.notices} lead={lead} />
      {phase !== undefined && <p>{lead + phase}</p>}
    </>
  )
}

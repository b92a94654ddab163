import type { AlertData, OverviewData, TrafficData } from '../../data.ts'
import { Chart } from '../chart.tsx'
import { type Loaded, useView } from '../loading.ts'
import { Facts, Heading, Hidden, Table, Trouble } from '../parts.tsx'
import { placeOf } from '../place.ts'
import { amount, count } from '../words.ts'
import { Remedy } from '../work-notices.tsx'

const ALERTS_MS = 10_000

/** The overview. It loads three views, and shows each as soon as it has arrived. */
export function Page() {
  const cluster = useView<OverviewData>('overview')
  const traffic = useView<TrafficData>('traffic')
  const services = useView<readonly AlertData[]>('alerts', ALERTS_MS)
  const problem = cluster.problem ?? traffic.problem ?? services.problem
  const sources = [cluster.data?.alerts, services.data, traffic.data?.alerts]
  const { doubts = [], isWhole = traffic.problem === undefined } = traffic.data ?? {}
  const alerts = sources.flatMap((each) => each ?? [])
  const waiting = isWhole ? 'Measuring …' : 'Not known.'
  const isKnown = problem === undefined && !sources.includes(undefined)
  const { written = [], committed = [], lag = [], unknownLags = [] } = traffic.data ?? {}
  return (
    <div class="overview">
      <Heading title="Overview" />
      <Trouble problem={problem} />
      <Cluster cluster={cluster} />
      <h2>Needs attention</h2>
      <ul class="alerts">
        {alerts.map((each) =>
          each.isSevere ? line(each, 'problem', 'bad') : line(each, 'warning', 'busy'),
        )}
        {doubts.map((each) => line(each, 'unclear'))}
        {alerts.length + doubts.length === 0 && (
          <li class="dim">{isKnown ? 'Nothing needs attention.' : 'Checking …'}</li>
        )}
      </ul>
      <h2>Records</h2>
      <div class="charts">
        <Chart title="Written per second" points={written} waiting={waiting} format={amount} />
        <Chart title="Consumed per second" points={committed} waiting={waiting} format={amount} />
        <Chart title="Lag of all groups" points={lag} waiting={waiting} format={amount} />
      </div>
      <div class="charts">
        <Top
          title="Busiest topics"
          page="topics"
          heads={['Topic', 'Records per second']}
          rows={traffic.data?.topics}
          format={amount}
          empty={written.length === 0 || !isWhole ? waiting : 'Nothing is written at the moment.'}
        />
        <Top
          title="Groups furthest behind"
          page="groups"
          heads={['Group', 'Lag in records']}
          rows={traffic.data?.groups}
          format={count}
          empty={lag.length === 0 ? waiting : 'No group is known to be behind.'}
        />
      </div>
      <p class="dim">
        The charts cover the whole cluster, without internal topics. They reach back up to an hour.
        A record counts as consumed when a group commits it.
      </p>
      {unknownLags.length > 0 && (
        <>
          <h2>Lag not known</h2>
          <ul class="alerts">{unknownLags.map((each) => line(each, 'no offset'))}</ul>
        </>
      )}
    </div>
  )
}

function Cluster({ cluster }: { readonly cluster: Loaded<OverviewData> }) {
  const { brokers, missingBrokers = 0, topics, partitions } = cluster.data ?? {}
  return (
    <>
      <Facts
        of={{
          Cluster:
            cluster.problem === undefined ? (
              healthOf(cluster.data?.alerts)
            ) : (
              <span class="health bad">Not available</span>
            ),
          Brokers:
            brokers === undefined || missingBrokers === 0
              ? count(brokers)
              : `${brokers} of ${brokers + missingBrokers}`,
          Topics: count(topics),
          Partitions: count(partitions),
        }}
      />
      <Hidden hidden={cluster.hidden} />
    </>
  )
}

function line({ subject, text, place, notice }: AlertData, label: string, mood = '') {
  return (
    <li>
      <span class={`tag ${mood}`}>{label}</span>
      <span>
        <a href={placeOf(...place)}>{subject}</a> {text}
        {text.endsWith('.') ? '' : '.'}
        {notice && <Remedy of={notice} />}
      </span>
    </li>
  )
}

function healthOf(alerts: readonly AlertData[] | undefined) {
  if (alerts === undefined) return '–'
  if (alerts.length === 0) return <span class="health good">Healthy</span>
  return (
    <span class={`health ${alerts.some(({ isSevere }) => isSevere) ? 'bad' : 'busy'}`}>
      Degraded
    </span>
  )
}

interface TopProps {
  readonly title: string
  readonly page: string
  readonly heads: readonly [string, string]
  readonly rows: TrafficData['topics'] | undefined
  readonly format: (value: number) => string
  readonly empty: string
}

function Top({ title, page, heads, rows = [], format, empty }: TopProps) {
  return (
    <section>
      <h2>{title}</h2>
      <Table
        rows={rows}
        keyOf={([name]) => name}
        empty={empty}
        columns={[
          { head: heads[0], cell: ([name]) => <a href={placeOf(page, name)}>{name}</a> },
          { head: heads[1], isNumber: true, cell: ([, value]) => format(value) },
        ]}
      />
    </section>
  )
}

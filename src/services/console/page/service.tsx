import { type ComponentChildren, createContext } from 'preact'
import { useContext, useEffect, useRef, useState } from 'preact/hooks'
import type { Listing } from '../../listings.ts'
import type { SessionData } from '../data.ts'
import { MayWrite } from './dialog.tsx'
import { Finder } from './inputs.tsx'
import { useView } from './loading.ts'
import { Pager, Table, type TableProps, WhenLoaded } from './parts.tsx'
import { formatCount } from './words.ts'

export const Session = createContext<SessionData | undefined>(undefined)

interface ServiceProps {
  /** The service's name for `--with`. */
  readonly service: string
  readonly children: ComponentChildren
}

/** Shows its content if the service runs beside the console, and else how to turn it on. */
export function WithService({
  service,
  title,
  children,
}: ServiceProps & { readonly title: string }) {
  const session = useContext(Session)
  if (session === undefined) return null
  if (session.services?.includes(service)) return <>{children}</>
  return (
    <p class="empty">
      {session.services === undefined
        ? `This console runs without a node, so it cannot ask ${title}. Open the console of a node that was started like this:`
        : `This node does not run ${title}. Turn it on like this:`}
      <code class="command">ottla serve --with console,{service}</code>
    </p>
  )
}

/** Shows buttons if their service runs beside the console, and else how to turn it on. */
export function ServiceButtons({ service, children }: ServiceProps) {
  const services = useContext(Session)?.services
  if (!useContext(MayWrite)) return null
  if (services?.includes(service)) return <>{children}</>
  return (
    <span class="dim">
      Changes need the console of <code>ottla serve --with console,{service} --write</code>.
    </span>
  )
}

/** Shows how to start a service, unless it runs beside the console. */
export function UnlessRunning({ service, children }: ServiceProps) {
  const session = useContext(Session)
  return session === undefined || session.services?.includes(service) ? null : children
}

interface ListProps<Row> extends Omit<TableProps<Row>, 'rows'> {
  readonly path: string
  readonly noun: string
  readonly query: URLSearchParams
}

/** A table that the server searches and pages. */
export function ServiceList<Row>({ path, noun, query, empty, ...table }: ListProps<Row>) {
  const search = query.get('search') ?? ''
  const [wanted, setWanted] = useState({ search, start: 0 })
  const start = wanted.search === search ? wanted.start : 0
  const turn = (to: number) => setWanted({ search, start: to })
  const loaded = useView<Listing<Row>>(
    `${path}?${new URLSearchParams({ search, start: `${start}` })}`,
  )
  // The pager stays while the next page loads, and so keeps the focus.
  const total = useRef(0)
  total.current = loaded.data?.total ?? total.current
  const isPastEnd = start > 0 && start >= total.current
  useEffect(() => {
    if (isPastEnd) turn(0)
  }, [isPastEnd])
  return (
    <>
      <div class="tools">
        <Finder label={`Find a ${noun}`} query={query} />
        <span class="aside">{loaded.data && formatCount(total.current, noun)}</span>
      </div>
      <WhenLoaded loaded={loaded}>
        {({ rows }) => (
          <Table
            rows={rows}
            empty={search === '' ? empty : `No ${noun} has that in its name.`}
            {...table}
          />
        )}
      </WhenLoaded>
      <Pager start={start} total={total.current} turn={turn} />
    </>
  )
}

import type { FunctionComponent } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { ClusterData, SessionData } from '../data.ts'
import { MayWrite } from './dialog.tsx'
import { type Loaded, useView } from './loading.ts'
import { LogOut } from './log-out.tsx'
import { Notices } from './notices.tsx'
import { OtherConsoles } from './other-consoles.tsx'
import { type PageAddress, placeOf, usePlace } from './place.ts'
import { Session } from './service.tsx'
import { formatCount } from './words.ts'

type Page = FunctionComponent<PageAddress>

const FIRST_PAGE = 'overview'
const SESSION_MS = 30_000

export function App() {
  const { parts, query } = usePlace()
  const [name = FIRST_PAGE, ...rest] = parts
  // An address with a query but no page name is redirected to the list of topics.
  if (parts.length === 0 && query.size > 0) location.replace(`${placeOf('topics')}?${query}`)
  const { data: session } = useView<SessionData>('session', SESSION_MS)
  const cluster = useView<ClusterData>('cluster?sizes=false')
  const whyStale = cluster.data?.problem
  const Page = usePage(name)
  const title = rest[0] ?? session?.pages.find((page) => page.name === name)?.title ?? name
  useEffect(() => {
    document.title = `${title} · ottla`
  }, [title])
  const main = useFocusAfter(parts.join('/'))
  return (
    <MayWrite.Provider value={session !== undefined && session.whyReadOnly === undefined}>
      <header>
        <button type="button" class="skip" onClick={() => main.current?.focus()}>
          Skip to the content
        </button>
        <a class="brand" href="#/">
          ottla
        </a>
        <Navigation pages={session?.pages ?? []} current={name} />
        <div class="state">
          {session?.user !== undefined && <span class="user">{session.user}</span>}
          {session?.canLogOut && <LogOut />}
          {session?.whyReadOnly !== undefined && <ReadOnly why={session.whyReadOnly} />}
          <Health cluster={cluster} />
        </div>
      </header>
      <main ref={main} tabIndex={-1}>
        {whyStale !== undefined && (
          <p class="warning" role="status">
            Leaders and replicas may be out of date: {whyStale}.
          </p>
        )}
        {session !== undefined && session.peerPorts.length > 0 && (
          <OtherConsoles ports={session.peerPorts} isCutOff={whyStale !== undefined} />
        )}
        <Session.Provider value={session}>
          {Page !== undefined && <Page parts={rest} query={query} />}
        </Session.Provider>
      </main>
      <Notices />
    </MayWrite.Provider>
  )
}

/** The tabs. Those of services that do not run appear on request, and say how to start them. */
function Navigation({ pages, current }: Pick<SessionData, 'pages'> & { readonly current: string }) {
  const [showsAll, setShowsAll] = useState(false)
  const off = pages.filter(({ isOff }) => isOff)
  const link = ({ name, title }: SessionData['pages'][number]) => (
    <a key={name} href={placeOf(name)} aria-current={name === current ? 'page' : undefined}>
      {title}
    </a>
  )
  return (
    <nav aria-label="Cluster">
      {pages.filter(({ isOff }) => !isOff).map(link)}
      {off.length > 0 && (
        <button type="button" aria-expanded={showsAll} onClick={() => setShowsAll(!showsAll)}>
          Other services
        </button>
      )}
      {off.filter(({ name }) => showsAll || name === current).map(link)}
    </nav>
  )
}

/** Loads the component of a page from the folder `pages`, all of whose files are in the bundle. */
function usePage(name: string): Page | undefined {
  const [found, setFound] = useState<readonly [string, Page]>()
  useEffect(() => {
    const load = async (): Promise<{ readonly Page: Page }> => import(`./pages/${name}.tsx`)
    load().then(
      ({ Page }) => setFound([name, Page]),
      () => setFound([name, () => <p class="empty">There is no page “{name}”.</p>]),
    )
  }, [name])
  return found?.[0] === name ? found[1] : undefined
}

/** Moves the focus to the content after navigation, or the keyboard would restart at the top. */
function useFocusAfter(path: string) {
  const target = useRef<HTMLElement>(null)
  const previous = useRef(path)
  useEffect(() => {
    if (previous.current !== path && document.activeElement === document.body) {
      target.current?.focus()
      scrollTo(0, 0)
    }
    previous.current = path
  }, [path])
  return target
}

function ReadOnly({ why }: { readonly why: string }) {
  return (
    <>
      <button type="button" class="tag" popovertarget="why-read-only">
        read-only
      </button>
      <p id="why-read-only" popover="auto">
        This console changes nothing: {why}.
      </p>
    </>
  )
}

function Health({ cluster: { data, problem } }: { readonly cluster: Loaded<ClusterData> }) {
  // The reason is not shown here, since the current page shows it.
  if (problem !== undefined) return <span class="health bad">not available</span>
  if (data === undefined) return null
  const { leaderless, underReplicated, brokers, unavailable } = data
  if (data.problem !== undefined) return <span class="health bad">no controller</span>
  if (leaderless > 0) {
    return <span class="health bad">{formatCount(leaderless, 'partition')} without a leader</span>
  }
  if (underReplicated > 0) {
    return <span class="health busy">{formatCount(underReplicated, 'partition')} not in sync</span>
  }
  if (unavailable.length > 0) {
    return (
      <span class="health busy">{formatCount(unavailable.length, 'broker')} not available</span>
    )
  }
  return <span class="health good">{formatCount(brokers.length, 'broker')}</span>
}

import type { ComponentChildren } from 'preact'
import { useEffect } from 'preact/hooks'
import type { ClusterData } from '../data.ts'
import { Brokers } from './brokers.tsx'
import { Group } from './group.tsx'
import { Groups } from './groups.tsx'
import { type Loaded, useView } from './loading.ts'
import { placeOf, usePlace } from './place.ts'
import { Topic } from './topic.tsx'
import { Topics } from './topics.tsx'
import { counted } from './words.ts'

const SECTIONS = ['topics', 'groups', 'brokers'] as const

export function App() {
  const [section = 'topics', name, tab] = usePlace()
  const cluster = useView('cluster')
  useEffect(() => {
    document.title = `${name ?? section} · ottla`
  }, [name, section])
  return (
    <>
      <header>
        <a class="brand" href="#/">
          ottla
        </a>
        <nav aria-label="Cluster">
          {SECTIONS.map((each) => (
            <a href={placeOf(each)} aria-current={each === section ? 'page' : undefined}>
              {each}
            </a>
          ))}
        </nav>
        <Health cluster={cluster} />
      </header>
      <main>{contentOf(section, name, tab)}</main>
    </>
  )
}

function contentOf(section: string, name?: string, tab?: string): ComponentChildren {
  if (section === 'groups') return name === undefined ? <Groups /> : <Group key={name} id={name} />
  if (section === 'brokers') return <Brokers />
  return name === undefined ? <Topics /> : <Topic key={name} name={name} tab={tab ?? 'records'} />
}

function Health({ cluster: { data, problem } }: { readonly cluster: Loaded<ClusterData> }) {
  // The view says why.
  if (problem !== undefined) return <span class="health bad">not available</span>
  if (data === undefined) return null
  const { leaderless, underReplicated, brokers } = data
  if (leaderless > 0) {
    return <span class="health bad">{counted(leaderless, 'partition')} without a leader</span>
  }
  if (underReplicated > 0) {
    return <span class="health busy">{counted(underReplicated, 'partition')} not in sync</span>
  }
  return <span class="health good">{counted(brokers.length, 'broker')}</span>
}

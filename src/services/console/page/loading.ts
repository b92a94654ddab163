import { useEffect, useState } from 'preact/hooks'
import type {
  ClusterData,
  GroupData,
  GroupDetails,
  ProblemData,
  RecordsData,
  TopicData,
  TopicDetails,
} from '../data.ts'

/** What the server has, by path. */
interface Views {
  cluster: ClusterData
  topics: readonly TopicData[]
  [topic: `topics/${string}`]: TopicDetails
  groups: readonly GroupData[]
  [group: `groups/${string}`]: GroupDetails
}

export interface Loaded<Data> {
  /** The last data, also when a later request has failed. */
  readonly data?: Data
  readonly problem?: string
}

const REFRESH_MS = 3_000

/** Loads a view now, and again every few seconds while somebody is looking. */
export function useView<Path extends keyof Views & string>(path: Path): Loaded<Views[Path]> {
  const [loaded, setLoaded] = useState<Loaded<Views[Path]>>({})
  useEffect(() => {
    const left = new AbortController()
    let timer = 0
    const load = async () => {
      if (!document.hidden) {
        const answer = await get<Views[Path]>(path, left.signal)
        if (left.signal.aborted) return
        setLoaded(({ data }) => (data === undefined ? answer : { data, ...answer }))
      }
      timer = setTimeout(load, REFRESH_MS)
    }
    setLoaded({})
    void load()
    return () => {
      left.abort()
      clearTimeout(timer)
    }
  }, [path])
  return loaded
}

export function recordsOf(
  topic: string,
  query: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<Loaded<RecordsData>> {
  const path = `topics/${encodeURIComponent(topic)}/records?${new URLSearchParams(query)}`
  return get(path, signal)
}

async function get<Data>(path: string, signal: AbortSignal): Promise<Loaded<Data>> {
  try {
    const response = await fetch(`api/${path}`, { signal })
    // The types of the server's answers are those of data.ts, which it shares.
    if (response.ok) return { data: (await response.json()) as Data }
    const { problem } = (await response.json()) as ProblemData
    return { problem }
  } catch {
    return { problem: 'The console has ended. Start it again with: ottla console' }
  }
}

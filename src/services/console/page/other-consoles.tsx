import { useEffect, useState } from 'preact/hooks'
import { get } from './loading.ts'

const CHECK_MS = 2_000
/** A paused node refuses no connection, so only time tells that it is away. */
const ANSWER_MS = 5_000

interface OtherConsolesProps {
  readonly ports: readonly string[]
  /** Whether this console answers, but its node has no contact with the controller. */
  readonly isCutOff: boolean
}

/** Links to the same page on the other nodes, while the node of this console is away. */
export function OtherConsoles({ ports, isCutOff }: OtherConsolesProps) {
  const [isGone, setIsGone] = useState(false)
  useEffect(() => {
    let isAsking = false
    const timer = setInterval(async () => {
      if (isAsking || document.hidden) return
      isAsking = true
      setIsGone((await get('session', AbortSignal.timeout(ANSWER_MS))).data === undefined)
      isAsking = false
    }, CHECK_MS)
    return () => clearInterval(timer)
  }, [])
  if (!isGone && !isCutOff) return null
  const { protocol, hostname, hash } = location
  return (
    <p class="warning buttons" role="alert">
      {isGone && 'The node of this console does not answer. '}Open this page on another node:
      {ports.map((port) => (
        <a class="button" href={`${protocol}//${hostname}:${port}/${hash}`}>
          {hostname}:{port}
        </a>
      ))}
    </p>
  )
}

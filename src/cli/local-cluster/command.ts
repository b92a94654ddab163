import { escapeControlsInLines } from '../../base/escape-controls.ts'
import type { Clock } from '../../env/env.ts'
import type { ClusterCommand, ClusterOptions } from '../cluster-options.ts'
import { UsageError } from '../usage-error.ts'
import { healthOf } from './cluster-health.ts'
import { RemoteControl } from './remote-control.ts'
import { type ClusterWorld, type RunningCluster, runCluster } from './run-cluster.ts'
import { type Paint, serviceLines, statusPage } from './status-page.ts'

const REFRESH_MS = 500
const SHOWN_EVENTS = 8
const HINT = 'ottla cluster kill|pause|resume|restart|isolate|heal NODE    Ctrl-C stops all'
const CLEAR_SCREEN = '\u001b[H\u001b[J'

export interface Terminal {
  /** If true, each status page replaces the last. Otherwise events are printed line by line. */
  readonly isTerminal: boolean
  readonly paint: Paint
  write(text: string): void
  /** Registers a function for every request to stop, such as Ctrl-C. */
  onStopRequest(run: () => void): void
}

/** Runs `ottla cluster …`. Resolves to the exit code when the command is complete. */
export async function clusterCommand(
  command: ClusterCommand,
  world: ClusterWorld,
  clock: Clock,
  terminal: Terminal,
): Promise<number> {
  if (command.name === 'cluster') {
    await show(command.options, world, clock, terminal)
    return 0
  }
  const control = new RemoteControl(world.disk, command.dataDir)
  if (command.name === 'cluster status') {
    const health = healthOf(await control.status())
    const json = `${escapeControlsInLines(JSON.stringify(health, null, 2))}\n`
    terminal.write(command.output === 'json' ? json : statusPage(terminal.paint, health, []))
    return health.health === 'unavailable' ? 1 : 0
  }
  await control.act(command.action, command.nodeId)
  terminal.write(`node ${command.nodeId}: ${command.action} done\n`)
  return 0
}

async function show(
  options: ClusterOptions,
  world: ClusterWorld,
  clock: Clock,
  terminal: Terminal,
): Promise<void> {
  const startedMs = clock.monotonicMs()
  const events: string[] = []
  let cluster: RunningCluster | undefined
  let besides: readonly string[] = []
  let stop = () => {}
  const stopped = new Promise<undefined>((resolve) => {
    stop = () => resolve(undefined)
  })
  const tell = (text: string) => {
    events.push(text)
    if (events.length > SHOWN_EVENTS) events.shift()
    if (!terminal.isTerminal) terminal.write(`${text}\n`)
    else draw()
  }
  const draw = () => {
    if (!terminal.isTerminal || cluster === undefined) return
    const lines = [...besides, ...cluster.access]
    const page = statusPage(terminal.paint, healthOf(cluster.supervisor.status), events, lines)
    terminal.write(`${CLEAR_SCREEN}${page}\n  ${terminal.paint.dim(HINT)}\n`)
  }
  cluster = await runCluster(options, world, clock, (nodeId, what) =>
    tell(`node ${nodeId} ${what}`),
  )
  cluster.notices.forEach(tell)
  const { supervisor, bootstrapServers } = cluster
  const end = cluster.stop
  let requests = 0
  terminal.onStopRequest(() => {
    if (requests++ === 0) stop()
    else void end()
  })
  const failure = await Promise.race([supervisor.ready, stopped])
  if (failure !== undefined) {
    await end()
    throw new UsageError(`${failure}; its log is in ${options.dataDir}`)
  }
  if (requests === 0) {
    besides = await cluster
      .complete()
      .catch((error: unknown) => end().then(() => Promise.reject(error)))
    // On a terminal, the status page shows these lines.
    const lines = [...cluster.access, ...serviceLines(healthOf(supervisor.status)), ...besides]
    if (!terminal.isTerminal) lines.forEach(tell)
    tell(`ready after ${Math.round(clock.monotonicMs() - startedMs)} ms: ${bootstrapServers}`)
  }
  const refresh = () => {
    draw()
    timer = clock.after(REFRESH_MS, refresh)
  }
  let timer = clock.after(REFRESH_MS, refresh)
  await stopped
  timer.cancel()
  tell('stopping')
  await end()
}

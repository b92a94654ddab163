// A node of `ottla cluster` in a process of its own. It stops when its supervisor ends.
import { errorText } from '../../base/error-text.ts'
import { explain } from '../failure.ts'
import { viewOf } from '../local-cluster/cluster-status.ts'
import type { FromNode, StartOrder, ToNode } from '../local-cluster/node-process.ts'
import { announceReady } from './announce.ts'
import { openLog } from './output.ts'
import { readInitFile } from './read-init.ts'
import { serveUntil } from './serve.ts'
import { type CommandHost, CommandNodes } from './start.ts'

const VIEW_INTERVAL_MS = 500

export async function serveSupervised(signal: Promise<string>): Promise<void> {
  const stop = () => process.emit('SIGTERM', 'SIGTERM')
  process.once('disconnect', stop)
  if (!process.connected) stop()
  const ordered = new Promise<StartOrder>((resolve) => process.once('message', resolve))
  tell({ type: 'listening' })
  const order = await Promise.race([ordered, signal])
  if (typeof order === 'string') process.exit(0)
  const log = openLog(order.logLevel, order.logFormat)
  const start = async (failed: CommandHost['failed']) => {
    const warn = (text: string) => tell({ type: 'notice', text })
    const init = await readInitFile(order.initFile, { logger: log.logger, warn, inform: warn })
    const plan = { nodes: [order.plan], whole: undefined, notes: [] }
    const onWaiting: CommandHost['onWaiting'] = (obstacles) => tell({ type: 'waiting', obstacles })
    const host = { logOf: () => log, warn, isControlled: true, onWaiting, failed }
    const running = await CommandNodes.of({ plan, init }, host)
    await running.start()
    announceReady(running, log, { readyLines: undefined })
    report(running)
    return running
  }
  await serveUntil(signal, log, undefined, (failed) =>
    start(failed).catch(async (error: unknown) => {
      const text = explain(error) ?? errorText(error)
      await new Promise((sent) => process.send?.({ type: 'failed', text }, sent))
      throw error
    }),
  )
}

/** Tells the supervisor that the node is ready, and from then on its view of the cluster. */
function report({ nodes }: CommandNodes): void {
  const node = nodes[0]!
  const tellView = () => {
    const { broker, services } = node
    if (broker && services) tell({ type: 'view', view: viewOf(broker, services.urls) })
  }
  process.on('message', ({ type }: ToNode) => type !== 'start' && node[type]())
  setInterval(tellView, VIEW_INTERVAL_MS)
  // The view precedes `ready`, so that the supervisor knows all services when all are ready.
  tellView()
  const isRehearsal = node.broker?.context.config.get('ottla.rehearsal')
  tell({ type: 'ready', ...(isRehearsal && { isRehearsal }) })
}

function tell(message: FromNode): void {
  process.send?.(message, () => undefined)
}

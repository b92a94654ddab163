import { accessProfile, nodeCount, startNodes } from './nodes.ts'
import { startOttla } from './ottla.ts'
import { responses } from './readiness.ts'
import { startRealKafka } from './real-kafka.ts'
import { type Server, type Settings, target, testSettings } from './server.ts'

export function startServer(settings: Settings = {}): Promise<Server> {
  const all = { ...testSettings, ...settings }
  const access = accessProfile()
  if (access !== undefined || nodeCount() > 1) return startNodes(all, access)
  const wanted = target()
  if (wanted === 'ottla') return startOttla(all)
  if (wanted === 'real') return startRealKafka(all)
  return joinExternal(wanted)
}

async function joinExternal(address: string): Promise<Server> {
  const [host, port] = address.split(':')
  if (host === undefined || !/^\d+$/.test(port ?? '')) {
    throw new Error(`KAFKA must be ottla, real or host:port, not ${address}`)
  }
  if (!(await responses(host, Number(port)))) throw new Error(`no broker answers on ${address}`)
  const refuse = () => Promise.reject(new Error('a broker given by its address is not ours to end'))
  return {
    kind: 'external',
    address,
    dataDirectory: undefined,
    start: refuse,
    stop: refuse,
    kill: refuse,
    dispose: () => Promise.resolve(),
    log: () => '',
  }
}

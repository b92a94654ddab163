/**
 * node bench/pubsub.ts [--rounds 3] [--flush POLICY] [LOAD…]
 * Runs Google's Go client in turns against the Pub/Sub gateway and `pstest`, the in-memory server of
 * the Go module. The broker has its data in memory too, or with `--flush` on disk. Prints the medians
 * of the rates, of the messages per second of the server's processor time, and of the ratios of each
 * round. The loads are small and large. Linux only; needs Go.
 *
 * `flow` is Publish, Pull and Acknowledge without a backlog, at which `pstest` is at its best. Then
 * `publish` builds a backlog, and `receive` takes it by StreamingPull, for 3 s at most. That is no
 * fair comparison: every 10 ms `pstest` scans its whole backlog, and gives a stream about one message.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { parseArgs } from 'node:util'
import { startGateway } from '../compat-tests/pubsub/gateway.ts'
import { pubsubGoLoad } from '../compat-tests/pubsub/toolchain.ts'
import { sdkVariables } from '../test/cloud-sdks.ts'
import { median, pause, printLine, processorMs, temporaryFolder } from './measuring.ts'
import { stopped } from './processes.ts'

const LOADS = [
  { name: 'small', count: 50_000, bytes: 100 },
  { name: 'large', count: 10_000, bytes: 10_000 },
]
const WARM_TURNS = 2
const PHASES = ['flow', 'publish', 'receive']
/** For the acknowledgements that follow the last message. */
const SETTLE_MS = 300

type Load = (typeof LOADS)[number]

interface Server {
  readonly url: string
  readonly pid: number
}

const { values: options, positionals: names } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '3' },
    flush: { type: 'string' },
  },
})
const program = pubsubGoLoad()

function run(words: readonly string[], variables = {}) {
  const env = { ...process.env, ...variables }
  const child = spawn(program, words, { env, stdio: ['pipe', 'pipe', 'inherit'] })
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const nextLine = async (): Promise<string> => {
    const { done, value } = await lines.next()
    if (done) throw new Error(`${program} ${words.join(' ')} has failed`)
    return value
  }
  return { child, nextLine }
}

async function measure({ url, pid }: Server, { count, bytes }: Load) {
  const { child, nextLine } = run([`${count}`, `${bytes}`], sdkVariables({ pubsub: url }))
  await nextLine()
  const phases = []
  for (const _ of PHASES) {
    const beforeMs = processorMs(pid)
    child.stdin.write('\n')
    const { messages, seconds } = JSON.parse(await nextLine())
    await pause(SETTLE_MS)
    const perServerSecond = (messages * 1000) / (processorMs(pid) - beforeMs)
    phases.push({ perSecond: messages / seconds, perServerSecond })
  }
  child.stdin.end()
  await once(child, 'exit')
  return phases
}

/** A new one for each turn, since it keeps every message. */
async function measurePeer(load: Load) {
  const { child, nextLine } = run(['serve'])
  try {
    return await measure({ url: `http://${await nextLine()}`, pid: child.pid! }, load)
  } finally {
    await stopped(child)
  }
}

async function compare(gateway: Server, load: Load): Promise<void> {
  for (let turn = 0; turn < WARM_TURNS; turn++) await measure(gateway, load)
  const rounds = []
  for (let round = 0; round < Number(options.rounds); round++) {
    rounds.push(
      round % 2 === 0
        ? { peer: await measurePeer(load), own: await measure(gateway, load) }
        : { own: await measure(gateway, load), peer: await measurePeer(load) },
    )
  }
  for (const [index, phase] of PHASES.entries()) {
    const pairs = rounds.map(({ own, peer }) => ({ own: own[index]!, peer: peer[index]! }))
    const of = (figure: (pair: (typeof pairs)[number]) => number) => median(pairs.map(figure))
    printLine({
      load: load.name,
      phase,
      perSecond: of(({ own }) => own.perSecond),
      peerPerSecond: of(({ peer }) => peer.perSecond),
      ratio: of(({ own, peer }) => own.perSecond / peer.perSecond),
      perServerSecond: of(({ own }) => own.perServerSecond),
      peerPerServerSecond: of(({ peer }) => peer.perServerSecond),
      serverRatio: of(({ own, peer }) => own.perServerSecond / peer.perServerSecond),
    })
  }
}

const folder = temporaryFolder('pubsub')
const onDisk = [`--data-dir=${join(folder, 'data')}`, `--set=ottla.flush.policy=${options.flush}`]
const gateway = await startGateway(...(options.flush === undefined ? ['--memory'] : onDisk))
try {
  for (const load of LOADS.filter(({ name }) => names.length === 0 || names.includes(name))) {
    await compare(gateway, load)
  }
} finally {
  await gateway.stop()
  rmSync(folder, { recursive: true })
}

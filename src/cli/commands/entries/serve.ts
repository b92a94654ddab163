import { onStopRequest } from '../../../env/node/process/stop-requests.ts'
import { helpOption, optionRows } from '../../help.ts'
import { type StartFlags, serveOptions } from '../../options.ts'
import { parseServe } from '../../parse-serve.ts'
import { firstStopSignal } from '../../stop-signals.ts'
import type { BrokerCommand } from '../broker-command.ts'
import { configure, openEarly } from '../configuration.ts'

/**
 * The size of libuv's thread pool. A sync occupies a thread while it waits for the disk, and each
 * partition syncs on its own, so Node's four would limit a broker with many partitions. With more
 * than eight on two cores, glibc runs out of separate arenas, and compaction threads leave free
 * memory in one arena after the other.
 */
const FILE_THREADS = '8'

export const command: BrokerCommand = {
  options: { '': serveOptions },
  help: [
    { heading: 'Usage', usage: ['ottla serve [OPTIONS]'] },
    { heading: 'Options', rows: optionRows({ ...serveOptions, ...helpOption }) },
    {
      heading: 'Settings',
      text: 'Any key of a Kafka broker can be set in a file, by an environment variable (KAFKA_NUM_PARTITIONS for num.partitions) or with --set. If several of them set a key, the last in this order wins. ottla config keys explains the keys.',
    },
    {
      heading: 'Examples',
      rows: [
        ['ottla serve --data-dir /var/lib/ottla --host 0.0.0.0', ''],
        ['ottla serve --set num.partitions=12 --set log.retention.hours=24', ''],
        [
          'ottla serve --set ottla.flush.policy=os',
          'acknowledge records before they are on disk, like Kafka',
        ],
      ],
    },
  ],
  run: (args) => serveWith(parseServe(args)),
}

/** Runs `ottla serve`. It opens the ports before it loads the broker's code. */
export async function serveWith(flags: StartFlags): Promise<void> {
  // Node reads this variable when it first needs the thread pool.
  process.env['UV_THREADPOOL_SIZE'] ??= FILE_THREADS
  if (flags.detach) await (await import('../detach.ts')).detach(flags)
  const signal = firstStopSignal(onStopRequest, process.exit)
  if (process.send !== undefined && process.env['OTTLA_SUPERVISED'] !== undefined) {
    return (await import('../supervised-node.ts')).serveSupervised(signal)
  }
  const configuration = await configure(flags, process.env)
  const earlyPorts = await openEarly(configuration)
  const { serve } = await import('../serve.ts')
  return serve(configuration, signal, earlyPorts)
}

import { onStopRequest } from '../env/node/stop-requests.ts'
import { parseCommandLine } from './command-line.ts'
import { configure, openEarly } from './commands/configuration.ts'
import { firstStopSignal } from './stop-signals.ts'

/**
 * Threads for files. While a sync waits for the disk it occupies one, and each partition syncs on
 * its own. Node's four would limit a broker with many partitions. With more than eight on two
 * cores, glibc runs out of separate arenas, and compaction threads leave free memory in one after
 * the other.
 */
const FILE_THREADS = '8'

/** Each command is imported on demand, so that it starts without the code of the others. */
async function runCommand(words: readonly string[]): Promise<void> {
  const command = parseCommandLine(words)
  switch (command.name) {
    case 'serve': {
      // Node reads it when the first thread is needed.
      process.env['UV_THREADPOOL_SIZE'] ??= FILE_THREADS
      const signal = firstStopSignal(onStopRequest, process.exit)
      const configuration = await configure(command.options, process.env)
      const earlyPorts = await openEarly(configuration)
      const { serve } = await import('./commands/serve.ts')
      return serve(configuration, signal, earlyPorts)
    }
    case 'run': {
      const { run } = await import('./commands/run.ts')
      return run(await configure(command.options, process.env), command.program)
    }
    case 'cluster':
    case 'cluster status':
    case 'cluster action': {
      const { cluster } = await import('./commands/cluster.ts')
      return cluster(command)
    }
    case 'logs dump':
    case 'logs verify':
    case 'logs repair':
    case 'kafka-dump-log': {
      const { logs } = await import('./commands/logs.ts')
      return logs(command)
    }
    default: {
      const { printPage } = await import('./commands/pages.ts')
      return printPage(command)
    }
  }
}

/**
 * Also imported on demand: explaining errors takes all of the protocol, which would delay opening
 * the port.
 */
async function fail(error: unknown): Promise<never> {
  const failure = await import('./commands/failure.ts')
  return failure.fail(error)
}

process.on('uncaughtException', fail)
runCommand(process.argv.slice(2)).catch(fail)

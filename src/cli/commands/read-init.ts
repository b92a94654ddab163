// Reads the file of `--init`. The code that reads and loads it is in a bundle of its own.
import type { Init } from '../../embed/init/init-host.ts'
import type { Reporter } from '../../embed/init/reporter.ts'
import type { Logger } from '../../env/env.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { StartProgress } from '../../launch/start-progress.ts'

/** Who hears of a start: its log, and a user who does not see that. */
export interface Audience {
  readonly logger: Logger
  readonly warn: (text: string) => void
  readonly inform: (text: string) => void
}

export async function readInitFile(
  path: string | undefined,
  { logger, warn, inform }: Audience,
): Promise<Init | undefined> {
  // Programs that this process starts may have brokers of their own, which must not load it.
  delete process.env['OTTLA_INIT']
  if (path === undefined) return undefined
  const info = (fields: object, message: string) => {
    logger.info(fields, message)
    inform(`${Reflect.get(fields, 'step')}: ${Reflect.get(fields, 'done')}%`)
  }
  const progress = new StartProgress(new NodeClock(), { info })
  const reporter: Reporter = {
    warn(text) {
      logger.warn({}, text)
      warn(`warning: ${text}`)
    },
    note(text) {
      logger.info({}, text)
      inform(text)
    },
    progress: (step, percent) => progress.report(step, percent, 100, 0),
  }
  return (await import('../../embed/init/init-host.ts')).readInit(path, reporter)
}

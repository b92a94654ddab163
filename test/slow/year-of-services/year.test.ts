// A year in the life of the services. OTTLA_TEST_SEED=n gives another year.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { it } from 'vitest'
import { SeededRandom } from '../../sim/seeded-random.ts'
import { eventStream, restProxy } from './consumers.ts'
import { devices } from './devices.ts'
import { expiries, outliveTombstones } from './expiries.ts'
import { mirror } from './mirror.ts'
import { mqtt } from './mqtt.ts'
import { pubsub } from './pubsub.ts'
import { INIT, initFile, keyIndex } from './records.ts'
import { schemas } from './schemas.ts'
import { eventHubs, kinesis } from './streams.ts'
import { webhooks } from './webhooks.ts'
import { Year } from './year.ts'

const SEED = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const PARTS = Object.entries({
  ...{ schemas, webhooks, pubsub, mqtt, devices, kinesis, eventHubs },
  ...{ restProxy, eventStream, mirror, initFile, keyIndex, expiries },
})
/** The lengths of steps. A timer of Node lasts 24.8 days at most. */
const DAYS = [0, 1, 3, 8, 26, 45, 70]
/** Defaults that operators choose for their own topics, and that no state may suffer from. */
const DEFAULTS = [{}, { 'log.retention.hours': 1, 'log.cleanup.policy': 'compact,delete' }]

it.each(DEFAULTS)(`a year passes with %j and OTTLA_TEST_SEED=${SEED}`, { timeout: 600_000 }, live)

async function live(defaults: Record<string, string | number>): Promise<void> {
  const year = new Year(defaults)
  year.options.init = join(year.dir, 'init.yaml')
  writeFileSync(year.options.init, INIT)
  await year.start()
  const random = new SeededRandom(SEED)
  const steps = new Map<string, () => Promise<void>>()
  for (const [name, part] of PARTS) {
    // The parts run side by side, so each has its own numbers.
    const own = new SeededRandom(random.below(2 ** 31))
    steps.set(name, await part(year, (count) => own.below(count) === 0))
  }
  const history: string[] = []
  const failures: string[] = []
  for (let day = 0; !year.isLast; year.step++) {
    year.isLast = day >= 365
    const running = [...steps].map(([name, step]) =>
      step().catch((error: Error) => {
        steps.delete(name)
        failures.push(`${name}, after ${history.join(', ')}: ${inspect(error, { depth: 4 })}`)
      }),
    )
    await Promise.all(running)
    if (year.step === 4) await outliveTombstones(year)
    const [days, isDown] = [DAYS[random.below(DAYS.length)]!, random.below(4) === 0]
    history.push(`${days} days${isDown ? ' down' : ''}`)
    await year.pass(days, isDown)
    day += days
  }
  if (failures.length > 0) throw new Error(failures.join('\n\n'))
}

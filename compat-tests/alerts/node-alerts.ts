// Each alert on nodes fires in a real Prometheus, from the metrics of nodes that have its fault.
// An argument is a pattern that chooses checks by name.
import { deepEqual } from 'node:assert/strict'
import { join } from 'node:path'
import { check, print } from '../runner/check.ts'
import { NODE_FAULTS } from './node-faults.ts'
import { startScene } from './node-scene.ts'
import { shippedRules } from './stage.ts'

/** The suites `alerts` and `operations` raise these. */
const ON_WORK = /^Ottla(Connector|Query|Webhook|Mirror|Slot)/
const SIDE_BY_SIDE = 3

print({ client: 'alerts on nodes, with Prometheus', version: '' })
const only = new RegExp(process.argv[2] ?? '')
process.env['NODE_OPTIONS'] = `--require "${join(import.meta.dirname, 'faults.cjs')}"`

await check('admin', 'each alert on nodes has a fault here', async () => {
  const shipped = JSON.stringify(shippedRules(1)).match(/(?<="alert":")\w+/g) ?? []
  const raised = NODE_FAULTS.flatMap(({ alerts }) => alerts)
  deepEqual(raised.sort(), shipped.filter((name) => !ON_WORK.test(name)).sort())
})

const waiting = NODE_FAULTS.filter(({ alerts }) => only.test(alerts.join()))
await Promise.all(
  Array.from({ length: SIDE_BY_SIDE }, async () => {
    for (let fault = waiting.shift(); fault !== undefined; fault = waiting.shift()) {
      const { what, alerts, cause, setup } = fault
      await check('admin', `${what}: ${alerts.join(', ')}`, async () => {
        const scene = await startScene(setup)
        try {
          await cause(scene)
          await scene.untilFired(alerts)
        } finally {
          await scene.dispose()
        }
      })
    }
  }),
)
process.exit(0)

import { isatty } from 'node:tty'
import { escapeControlsInLines } from '../../base/escape-controls.ts'
import { NodeDisk } from '../../env/node/disk/disk.ts'
import { healthOf } from '../local-cluster/cluster-health.ts'
import { RemoteControl } from '../local-cluster/remote-control.ts'
import { statusPage } from '../local-cluster/status-page.ts'
import type { ClusterCommand } from '../parse-serve.ts'
import { styleFor, wantsColour } from '../style.ts'
import { complain } from './failure.ts'

/** Runs `ottla cluster status` and `ottla cluster ACTION NODE`. */
export async function control(command: Exclude<ClusterCommand, { name: 'cluster' }>) {
  for (const name of command.unused) complain(`warning: --${name} has an effect only on a start`)
  const remote = new RemoteControl(new NodeDisk(), command.dataDir, process.env)
  if (command.name === 'cluster action') {
    await remote.act(command.action, command.nodeId)
    process.stdout.write(`node ${command.nodeId}: ${command.action} done\n`)
    return
  }
  const status = await remote.status()
  const health = healthOf(status)
  const paint = styleFor(wantsColour(isatty(1), process.env))
  process.stdout.write(
    command.output === 'json'
      ? `${escapeControlsInLines(JSON.stringify(health, null, 2))}\n`
      : statusPage(paint, health, [], [], status.warnings),
  )
  if (health.health === 'unavailable') process.exitCode = 1
}

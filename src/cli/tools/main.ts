import { escapeControlsInLines } from '../../base/escape-controls.ts'
import { version } from '../../base/version.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { nodeHttp } from '../../env/node/http/http.ts'
import { NodeNetwork } from '../../env/node/net/network.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { NodeTerminal } from '../../env/node/terminal/terminal.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import { projectBrokers } from '../commands/instances/find.ts'
import { runTool } from './run-tool.ts'

const terminal = new NodeTerminal()
const world = {
  terminal,
  version,
  projectBrokers,
  clock: new NodeClock(),
  http: nodeHttp,
  network: new NodeNetwork({ logger: quietLogger }),
  random: new NodeRandom(),
}

runTool(terminal.args, world).then(
  (code) => terminal.exit(code),
  (error: unknown) => {
    const stack = error instanceof Error ? error.stack : String(error)
    terminal.complain(`ottla: unexpected failure: ${escapeControlsInLines(stack ?? '')}\n`)
    terminal.exit(1)
  },
)

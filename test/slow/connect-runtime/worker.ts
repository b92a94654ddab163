// As launch/connect-worker.ts, with the connectors of these tests.
import { NodeClock } from '../../../src/env/node/clock.ts'
import { nodeHttp } from '../../../src/env/node/http/http.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { workWith } from '../../../src/services/connect/runtime/worker/work.ts'
import { serveParent } from '../../../src/services/jobs/serve-parent.ts'
import { startLines, startNumbers } from './plugins.ts'

const network = new NodeNetwork({ logger: quietLogger })
serveParent(
  { clock: new NodeClock(), random: new NodeRandom(), network },
  workWith({
    http: nodeHttp,
    openStore: () => Promise.reject(new Error('these connectors have no store')),
    load: async (name) => (name === 'test.Lines' ? { sink: startLines } : { source: startNumbers }),
  }),
)

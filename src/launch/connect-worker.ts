// The entry of dist/connect-worker.js, the process of one connector.
import { NodeClock } from '../env/node/clock.ts'
import { nodeHttp } from '../env/node/http/http.ts'
import { NodeNetwork } from '../env/node/net/network.ts'
import { NodeRandom } from '../env/node/random.ts'
import { openObjectStore } from '../env/node/stores/open-store.ts'
import { quietLogger } from '../env/quiet-logger.ts'
import { loadPlugin } from '../services/connect/runtime/worker/plugin-code.ts'
import { workWith } from '../services/connect/runtime/worker/work.ts'
import { serveParent } from '../services/jobs/serve-parent.ts'

const network = new NodeNetwork({ logger: quietLogger })
serveParent(
  { clock: new NodeClock(), random: new NodeRandom(), network },
  workWith({ http: nodeHttp, openStore: openObjectStore, load: loadPlugin }),
)

// The entry of dist/sql-worker.js, the only process of a server that loads DuckDB.
import { NodeClock } from '../env/node/clock.ts'
import { NodeNetwork } from '../env/node/net/network.ts'
import { NodeRandom } from '../env/node/random.ts'
import { quietLogger } from '../env/quiet-logger.ts'
import { serveParent } from '../services/jobs/serve-parent.ts'
import type { Tasks, TypesOf } from '../services/sql/tasks.ts'
import { work } from '../services/sql/work.ts'

const network = new NodeNetwork({ logger: quietLogger })
serveParent<TypesOf<keyof Tasks>>(
  { clock: new NodeClock(), random: new NodeRandom(), network },
  work,
)

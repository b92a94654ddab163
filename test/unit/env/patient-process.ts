import { NodeClock } from '../../../src/env/node/clock.ts'
import { keptAlive } from '../../../src/env/node/process/kept-alive.ts'

// A process that only waits, like a broker that starts on a full disk.
await keptAlive(new Promise<void>((resolve) => void new NodeClock().after(50, resolve)))
process.stdout.write('waited\n')

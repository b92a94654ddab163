import { startBroker, startCluster } from 'ottla'
import uses from './uses.cjs'

for (const [name, use] of uses) Deno.test(name, () => use({ startBroker, startCluster }))

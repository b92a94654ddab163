import { startBroker, startCluster } from 'ottla'
import uses from './uses.cjs'

for (const [name, use] of uses) {
  await use({ startBroker, startCluster }).catch((error) => {
    console.error(name, error)
    process.exitCode = 1
  })
}
console.log('all uses ran')

// Calls `startBroker` or `startCluster` in a process of its own, like the commands. The first
// argument names the function, and the second has its options as JSON.
import { readFileSync } from 'node:fs'
import { startBroker, startCluster } from 'ottla'

const options = JSON.parse(process.argv[3])
if (typeof options.snapshot === 'string') options.snapshot = readFileSync(options.snapshot)
const start = { startBroker, startCluster }[process.argv[2]]
const kafka = await start(options).catch((error) => {
  console.error(error.message)
  process.exit(1)
})
process.once('SIGTERM', async () => {
  console.log(`recorded ${kafka.recorder.requests.length} requests\n${kafka.chaos()?.text ?? ''}`)
  await kafka.close()
})
const { brokers: addresses, ca, nodes = [kafka] } = kafka
const urlsOf = (node) =>
  Object.fromEntries(Object.keys(options).map((name) => [name, node[`${name}Url`]]))
console.log(JSON.stringify({ addresses, ca, nodes: nodes.map(urlsOf), msg: 'ready' }))

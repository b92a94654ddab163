import { doesNotMatch, equal } from 'node:assert/strict'
import type { KafkaConfig } from 'kafkajs'
import { check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { helm, prometheus } from '../runner/toolchains.ts'
import { checkChart } from './chart.ts'
import { checkFailedWork } from './failed-work.ts'
import { deployFolder } from './helm.ts'
import { certificate, checkRolling, clientOf, privateKey } from './rolling.ts'
import { StatefulSet } from './stateful-set.ts'

// The Helm chart, the rules and the dashboard of deploy/, as far as they run without Kubernetes.

const { stdout: version } = await run(helm(), ['version', '--template={{.Version}}'])
print({
  client: 'the chart, alerts and dashboard, with Helm',
  version: version.toString().replace(/^v/, ''),
})

await checkChart()

await check('admin', 'each alert fires, and stays quiet, when it should', async () => {
  const { promtool } = prometheus()
  await run(promtool, ['check', 'rules', `${deployFolder}/prometheus/rules.yaml`])
  for (const name of ['rules', 'work']) {
    await run(promtool, ['test', 'rules', `${deployFolder}/prometheus/${name}.test.yaml`])
  }
})

await checkFailedWork()

await check('produce', 'a single node without TLS and SASL stores records', async () => {
  await storeRecord(await StatefulSet.of({ replicas: 1, controllers: 1 }), {})
})

await check('produce', 'a node that is only a broker joins, with TLS from one file', async () => {
  const tls = { secretName: 'certificate', combinedKey: 'all.pem' }
  const files = { 'all.pem': privateKey + certificate, 'ca.crt': certificate }
  const set = await StatefulSet.of({ replicas: 2, controllers: 1, tls }, { certificate: files })
  await storeRecord(set, { ssl: { ca: certificate } })
})

await checkRolling()
process.exit(0)

/** Starts the pods, writes to a new topic, and ends them. Throws if one ignores a key. */
async function storeRecord(set: StatefulSet, security: Partial<KafkaConfig>): Promise<void> {
  try {
    await set.startAll()
    const producer = clientOf(set, security).producer()
    await producer.connect()
    const [stored] = await producer.send({ topic: 't', acks: -1, messages: [{ value: 'a' }] })
    await producer.disconnect()
    equal(stored?.baseOffset, '0')
    for (const { log } of set.pods) doesNotMatch(log, /keys are|"level":"error"/)
  } finally {
    await set.kill()
  }
}

import { deepEqual, equal, match, notDeepEqual, ok, rejects } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { check } from '../runner/check.ts'
import { helm, type Manifests, render } from './helm.ts'
import { type Files, project } from './pod.ts'
import { workFolder } from './stateful-set.ts'

const on = { enabled: true }

export const EVERYTHING = {
  tls: { secretName: 'certificate' },
  sasl: { secretName: 'users' },
  services: { registry: on, console: on, http: on },
  serviceMonitor: on,
  prometheusRule: on,
}

const OUTSIDE = { enabled: true, host: 'kafka-{id}.example.test' }
const RACKS = { racks: on, serviceAccount: { name: 'mine' } }

const VARIANTS: Record<string, object> = {
  'the defaults': {},
  everything: EVERYTHING,
  'one node': { replicas: 1, controllers: 1, podAntiAffinity: 'none' },
  'seven nodes on IPv6': { replicas: 7, controllers: 5, listenAddress: '::' },
  'the settings of pods': {
    image: { repository: 'example.test/ottla', tag: '1', pullSecrets: ['pull'] },
    fullnameOverride: 'kafka',
    podAntiAffinity: 'required',
    nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [] },
    nodeSelector: { disk: 'ssd' },
    tolerations: [{ key: 'brokers', operator: 'Exists' }],
    priorityClassName: 'high',
    podLabels: { team: 'data', 'app.kubernetes.io/name': 'other' },
    podAnnotations: { note: 'a: b' },
    podSecurityContext: null,
    resources: null,
    storage: { className: 'fast', size: '1Ti' },
    extraEnv: [{ name: 'TZ', value: 'UTC' }],
    extraVolumes: [{ name: 'keys', secret: { secretName: 'keys' } }],
    extraVolumeMounts: [{ name: 'keys', mountPath: '/etc/ottla/keys' }],
    serviceAccount: { create: true },
  },
}

const REFUSED: readonly (readonly [object, RegExp])[] = [
  [{ image: {} }, /set image\.repository/],
  [{ replica: 3 }, /replica/],
  [{ replicas: 0 }, /replicas/],
  [{ replicas: 1 }, /controllers must not exceed replicas/],
  [{ controllers: 2 }, /controllers/],
  [{ storage: { size: '20' } }, /size/],
  [{ services: { amqp: on } }, /amqp/],
  [{ services: { http: { ...on, port: 9092 } } }, /client and http have the same port/],
  [{ tls: { combinedKey: 'all.pem' } }, /needs tls\.secretName/],
  [{ sasl: { mechanisms: ['GSSAPI'] } }, /mechanisms/],
  [{ sasl: { password: 'secret' } }, /password/],
  [{ config: { listeners: 'PLAINTEXT://:1' } }, /which the chart sets/],
  [{ config: { 'ssl.key.password': 'secret' } }, /goes into a ConfigMap/],
  [{ config: { 'ottla.sasl.users': 'ann:secret' } }, /goes into a ConfigMap/],
  [{ config: { 'ottla.webhooks.subscriptions': '[]' } }, /goes into a ConfigMap/],
  [{ config: { log: { retention: 1 } } }, /log/],
  [{ racks: on }, /set serviceAccount\.create/],
  [{ ...RACKS, config: { 'broker.rack': 'a' } }, /which the chart sets/],
  [{ extraVolumes: [{ name: 'data' }] }, /which the chart uses/],
  [{ extraVolumeMounts: [{ name: 'a', mountPath: '/var/lib/kafka/data/' }] }, /hide the records/],
  [{ ...EVERYTHING, external: on }, /set external\.host/],
  [{ ...EVERYTHING, external: { ...OUTSIDE, host: 'kafka.example.test' } }, /needs \{id\}/],
  [{ ...EVERYTHING, external: { ...OUTSIDE, port: 9092 } }, /external and client have the same/],
  [{ tls: EVERYTHING.tls, external: OUTSIDE }, /external\.allowInsecure/],
  [{ sasl: EVERYTHING.sasl, external: OUTSIDE }, /external\.allowInsecure/],
]

const SASL = { users: 'admin:a:,\r\nann:b\r\n\r\n', 'node-password': "it's $(a)=;\n" }
const BAD_SECRETS: readonly (readonly [Files, RegExp])[] = [
  [{ users: SASL.users }, /node-password is missing or empty/],
  [{ ...SASL, 'node-password': '\n' }, /node-password is missing or empty/],
  ...[...',"\\'].map((bad) => [{ ...SASL, 'node-password': `a${bad}b` }, /has a comma/] as const),
  [{ 'node-password': 'a' }, /users is missing/],
  [{ ...SASL, users: 'admin:a\nann:b\n' }, /without commas/],
  [{ ...SASL, users: 'ann:b,admin:\n' }, /empty password/],
]

/** What helm alone can tell. */
export async function checkChart(): Promise<void> {
  for (const [name, values] of Object.entries(VARIANTS)) {
    await check(
      'admin',
      `the chart passes helm lint, and holds together, with ${name}`,
      async () => {
        const { code, stdout } = await helm(['lint', '--strict'], values)
        equal(code, 0, stdout.toString())
        requireReferences(await render(values))
      },
    )
  }

  await check('admin', 'the chart refuses bad values, and names them', async () => {
    for (const [values, reason] of REFUSED) await rejects(render(values), reason)
  })

  await check(
    'admin',
    'the chart writes numbers, lists and text as the broker reads them',
    async () => {
      const config = {
        'log.retention.bytes': 10_737_418_240,
        'log.cleanup.policy': ['compact', 'delete'],
        'auto.create.topics.enable': false,
        'min.insync.replicas': 1,
        'broker.rack': 'a\\b\nnode.id=9',
      }
      const manifests = await render({ config, image: { repository: 'ottla', tag: 20_300_101 } })
      const [{ image }] = manifests.one('StatefulSet').spec.template.spec.containers
      equal(image, 'ottla:20300101')
      const { data } = manifests.one('ConfigMap')
      for (const line of [
        /^log\.retention\.bytes=10737418240$/m,
        /^log\.cleanup\.policy=compact,delete$/m,
        /^auto\.create\.topics\.enable=false$/m,
        /^min\.insync\.replicas=1$/m,
        /^broker\.rack=a\\\\b\\nnode\.id=9$/m,
      ]) {
        match(data['server.properties'] ?? '', line)
      }
    },
  )

  await check(
    'security',
    'nodes accept two passwords, and probes follow secured metrics',
    async () => {
      const sasl = { ...EVERYTHING.sasl, nodePasswords: ['node-password-2', 'node-password'] }
      const config = { 'ottla.metrics.listener': 'CLIENT' }
      const serviceMonitor = { enabled: true, endpoint: { scheme: 'https' } }
      const chart = await render({ ...EVERYTHING, sasl, config, serviceMonitor })
      const properties = chart.one('ConfigMap').data['server.properties'] ?? ''
      match(
        properties,
        /controller\.ottla\.sasl\.users=ottla-node-2:\S+-2}\.,ottla-node:\S+word}\.$/m,
      )
      match(properties, /username="ottla-node-2" password="\S+node-password-2}\."/)
      match(properties, /^super\.users=User:ottla-node-2;User:ottla-node;User:admin$/m)
      equal(JSON.stringify(chart.one('StatefulSet')).match(/"scheme":"HTTPS"/g)?.length, 3)
      match(JSON.stringify(chart.one('ServiceMonitor')), /"scheme":"https"/)
    },
  )

  await check('security', 'clients outside meet the rules of those inside', async () => {
    const config = {
      'listener.name.client.ssl.client.auth': 'required',
      'listener.name.client.max.connections': 5,
      'listener.name.external.max.connections': 7,
    }
    const { data } = (await render({ ...EVERYTHING, external: OUTSIDE, config })).one('ConfigMap')
    match(
      data['server.properties'] ?? '',
      /^listener\.name\.external\.ssl\.client\.auth=required$/m,
    )
    match(data['server.properties'] ?? '', /^listener\.name\.external\.max\.connections=7$/m)
  })

  await check('security', 'a pod starts only with a secret that holds what it should', async () => {
    const { spec } = (await render(EVERYTHING)).one('StatefulSet').spec.template
    const [program = '', ...words] = spec.initContainers?.[0].command ?? []
    const startWith = (files: Files) => {
      const cwd = mkdtempSync(join(workFolder, 'secret-'))
      project(cwd, files)
      return spawnSync(program, words, { cwd, encoding: 'utf8' })
    }
    equal(startWith(SASL).status, 0)
    for (const [files, reason] of BAD_SECRETS) {
      const { status, stderr } = startWith(files)
      equal(status, 1)
      match(stderr, reason)
    }
  })

  await check('admin', 'a new setting restarts the pods, and a further node does not', async () => {
    const podOf = async (values: object) => (await render(values)).one('StatefulSet').spec.template
    const usual = await podOf({})
    deepEqual(await podOf({ replicas: 5 }), usual)
    notDeepEqual(await podOf({ config: { 'num.partitions': 3 } }), usual)
  })
}

/** Throws unless every selector and every name of a port or volume finds what it means. */
function requireReferences(manifests: Manifests): void {
  const { spec } = manifests.one('StatefulSet')
  const { metadata, spec: pod } = spec.template
  const [{ ports, volumeMounts }] = pod.containers
  const services = manifests.all('Service')
  const selects = (selector: object, labels: Record<string, string>) =>
    Object.entries(selector).every(([name, value]) => labels[name] === value)

  ok(selects(spec.selector.matchLabels, metadata.labels))
  ok(selects(manifests.one('PodDisruptionBudget').spec.selector.matchLabels, metadata.labels))
  for (const service of services) {
    ok(selects(service.spec.selector, metadata.labels))
    for (const { targetPort } of service.spec.ports) {
      ok(
        ports.some(({ name }) => name === targetPort),
        targetPort,
      )
    }
  }
  const volumes = ['data', ...pod.volumes.map(({ name }) => name)]
  deepEqual(volumeMounts.map(({ name }) => name).sort(), volumes.sort())

  // Nodes need each other to become ready.
  const headless = services.find((service) => service.metadata.name === spec.serviceName)
  deepEqual([headless?.spec.clusterIP, headless?.spec.publishNotReadyAddresses], ['None', true])
  equal(spec.podManagementPolicy, 'Parallel')
  for (const monitor of manifests.all('ServiceMonitor')) {
    const { matchLabels } = monitor.spec.selector
    deepEqual(
      services.filter((each) => selects(matchLabels, each.metadata.labels)),
      [headless],
    )
  }
}

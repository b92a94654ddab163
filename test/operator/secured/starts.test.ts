import { describe, expect, it } from 'vitest'
import { eventually } from '../cluster.ts'
import { checkPorts } from './ports.ts'
import { CURL, Scene, TOPICS } from './scene.ts'
import { AS_ADMIN, blocksOf, PROPERTIES } from './site.ts'

// Only Linux has all addresses of the loopback range, and /proc.
describe.runIf(process.platform === 'linux')('a secured cluster', { timeout: 1_200_000 }, () => {
  it('starts from the page alone, and has a tenant', async () => {
    const { site, ssl } = await Scene.begin()
    await site.onAll((machine) => machine.format().then(() => machine.start()))
    expect(await site.type(blocksOf('A tenant')[1])).toMatch(/\[\]$/)
    await site.onAll((machine) => checkPorts(machine, ssl.ca, []))
    const metrics = await site.type(`${CURL} https://kafka-1:9308/metrics`)
    expect(metrics).toMatch(/^ottla_certificate_expiry.*CONTROLLER.*truststore.*CN=Ottla CA/m)
    const info = JSON.parse(await site.type(`ottla cluster info -o json ${AS_ADMIN}`))
    expect(info).toMatchObject({ openPorts: [], differingSettings: [] })
  })

  it('grows from one node, and starts again after all have stopped', async () => {
    const scene = await Scene.begin()
    const { site } = scene
    const [first, ...others] = site.machines
    const [joinable, join, rebalance] = blocksOf('Growing from one node')[0].split('\n')
    for (const machine of site.machines) {
      machine.properties = PROPERTIES.replace(
        /^(controller\.|.*replica).*\n|,CONTROLLER:\/\/.*/gm,
        '',
      )
    }
    await first.format()
    await first.start()
    await site.type(`${TOPICS} ${AS_ADMIN}`)
    await scene.connect('first')
    await scene.step('growth', async () => {
      await first.process!.stop()
      await Object.assign(first, { command: joinable }).start()
      for (const machine of others) await Object.assign(machine, { command: join }).start()
      await site.type(`${rebalance} --yes`)
      const quorum = `ottla kafka-metadata-quorum ${AS_ADMIN} describe --status`
      await eventually(async () => expect(await site.type(quorum)).toMatch(/Voters:(.*"id"){3}/))
    })
    await scene.step('a kill of all nodes', () => scene.killAll())
  })

  it('comes from an open one that keeps running', async ({ annotate }) => {
    const scene = await Scene.begin()
    const { site } = scene
    const [users, opening, moving] = blocksOf('Securing a running cluster')
    const open = '--bootstrap-server kafka-1:9092,kafka-2:9092,kafka-3:9092'
    const properties = blocksOf('On several machines', 'cluster')[0]
    await site.onAll((machine) => Object.assign(machine, { properties }).start())
    await site.type(`${TOPICS} ${open}`)
    await scene.connect()
    await site.type(`${users}mv secret-keys key; echo none | cat - key > secret-keys`)
    site.distribute()
    await site.restartEach(() => PROPERTIES + opening, open)
    expect(site.machines[0].log).toMatch(/the OLD port is open: .* pose as a node/)
    expect(await site.type(`ottla cluster info ${AS_ADMIN}`)).toMatch(
      /PLAINTEXT +1,2,3 .*\n.*OLD +1,2,3/,
    )
    await annotate(
      `on the open port, the longest pause was ${scene.clients!.takeLongestPauseMs()} ms`,
    )
    await scene.connect('first')
    await site.restartEach((text) => text.replace(/(.*\n){2}$/, moving))
    expect(await site.type(`ottla cluster info ${AS_ADMIN}`)).not.toMatch(/^(registry|metrics)/m)
    await site.type('cp key secret-keys')
    site.distribute()
    await scene.step('the other restarts', () => site.restartEach(() => PROPERTIES))
    await annotate(scene.notes.join('\n'))
  })
})

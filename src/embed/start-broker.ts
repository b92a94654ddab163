import { hostPort } from '../base/host-port.ts'
import { BrokerConfig } from '../config/broker-config.ts'
import type { Setting } from '../config/config-error.ts'
import { fileText } from '../config/file-text.ts'
import { commandLineSetting, fileSettings } from '../config/settings.ts'
import { applyingSettings, RESTORED_SETTINGS } from '../config/stored-settings.ts'
import { NodeClock } from '../env/node/clock.ts'
import { NodeDisk } from '../env/node/disk.ts'
import type { RunningServices } from '../launch/service-host.ts'
import { serviceSettings } from '../launch/service-settings.ts'
import { BYTES, COUNT, objectOf } from './checked-options.ts'
import { type ClientListener, clientListener } from './client-listener.ts'
import { ClusterView } from './cluster-view.ts'
import type { StartBroker, StartBrokerOptions } from './contract.ts'
import { fill, withInit } from './init-option.ts'
import { Instruments } from './instruments.ts'
import { OwnLaunch } from './launch.ts'
import { RunningBroker } from './running-broker.ts'
import { servicesIn } from './service-options.ts'
import { checkedArguments } from './signatures.ts'
import { START_OPTIONS, testDefaults } from './start-options.ts'
import { createTopics } from './topics.ts'

const SOURCE = 'startBroker'

const OPTIONS = objectOf<StartBrokerOptions>({ port: COUNT, snapshot: BYTES, ...START_OPTIONS })

/**
 * Starts a broker in this process. When the promise resolves, clients can produce and consume
 * immediately.
 */
export const startBroker: StartBroker = async (...given) => {
  const [own = {}] = checkedArguments(SOURCE, { options: OPTIONS }, given)
  const [options, init] = await withInit(own)
  const host = options.host ?? '127.0.0.1'
  const instruments = new Instruments(new NodeClock(), options)
  const listener = await clientListener(options, host, SOURCE)
  const launch = new OwnLaunch(options, instruments, (port, eventHubsPort) => {
    const kept = eventHubsPort === undefined ? {} : { 'ottla.eventhubs.port': eventHubsPort }
    const properties = { ...options.properties, ...kept }
    return configOf({ ...options, port, properties }, host, listener)
  })
  const broker = await launch.start()
  let services: RunningServices | undefined
  try {
    // Topics come before the services, which would create their declared topics with defaults.
    const node = { id: broker.context.brokerId, state: 'running' as const, broker }
    const view = new ClusterView('broker', [node], instruments.machineClock)
    await createTopics(view, options.topics ?? [])
    await fill(view, instruments.clock, init)
    services = await launch.startServices()
    const running = new RunningBroker({
      broker,
      launch,
      instruments,
      host,
      access: listener.access,
      services,
      declared: { ...options, init },
    })
    await running.prepareGroups()
    await running.createGroups(options.groups ?? [])
    instruments.chaosAndCheck?.begin()
    return running
  } catch (error) {
    await services?.close()
    await broker.stop()
    throw error
  }
}

function configOf(options: StartBrokerOptions, host: string, listener: ClientListener) {
  const { port = 0, properties = {} } = options
  const defaults: Setting[] = Object.entries({
    ...testDefaults(options),
    listeners: `${listener.protocol}://${hostPort(host, port)}`,
  }).map(([key, value]) => ({ key, value, source: SOURCE }))
  defaults.push(...listener.settings, ...serviceSettings(servicesIn(options), () => 0, SOURCE))
  const given = Object.entries(properties).map(([key, value]) =>
    commandLineSetting(`${key}=${value}`, SOURCE),
  )
  const config = new BrokerConfig(defaults, given)
  const restored = applyingSettings(restoredIn(options), config)
  return restored.length === 0 ? config : new BrokerConfig(restored, defaults, given)
}

/** Returns the settings that `ottla restore` has left in the storage directory. */
function restoredIn({ storage = 'memory' }: StartBrokerOptions): Setting[] {
  if (storage === 'memory') return []
  const path = `${storage.dir}/${RESTORED_SETTINGS}`
  const bytes = new NodeDisk().readWhole(path)
  return bytes === undefined ? [] : fileSettings(fileText(bytes), path)
}

import { environmentVariables } from '../../env/node/process/variables.ts'
import { brokerVariables } from '../../launch/variables.ts'
import type { RemoteBroker, RemoteParts } from '../contract/contract.ts'
import type { Calls } from './calls.ts'

type Addresses = Pick<
  RemoteBroker & RemoteParts,
  'brokers' | 'bootstrapServers' | 'schemaRegistryUrl' | 'ca' | 'env'
>

/** The variables of a run whose value `--env` may have given to others. */
const OF_RUN = ['KAFKA_BROKERS', 'SCHEMA_REGISTRY_URL']
const ALL_INTERFACES = /^(0\.0\.0\.0|\[::\]|)(?=:)/

/** Returns how clients reach the broker that the admin port at `adminUrl` has described. */
export function addressesOf(described: ReturnType<Calls['describe']>, adminUrl: string): Addresses {
  // A broker that listens on all interfaces is reached where its admin port is.
  const { hostname } = new URL(adminUrl)
  const brokers = described.brokers.map((it) => it.replace(ALL_INTERFACES, hostname))
  const isEverywhere = described.brokers.some((it) => ALL_INTERFACES.test(it))
  const reached = (url: string) =>
    isEverywhere ? url.replace(/(?<=[/@])[^/@]+(?=:\d+$)/, hostname) : url
  const registry = described.schemaRegistryUrl && reached(described.schemaRegistryUrl)
  const facts = { project: '', registryUrls: described.registryUrls?.map(reached) ?? [] }
  const bootstrapServers = brokers.join(',')
  const inherited = environmentVariables()
  const own = brokerVariables(bootstrapServers, { registry }, facts, inherited)
  const copies = Object.entries(inherited).flatMap(([name, value]) => {
    const original = OF_RUN.find((each) => value && inherited[each] === value && own[each])
    return original === undefined ? [] : [[name, own[original]]]
  })
  const { ca } = described
  return {
    brokers,
    bootstrapServers,
    env: { ...Object.fromEntries(copies), ...own, ...(ca && { OTTLA_CA: ca }) },
    ...(registry && { schemaRegistryUrl: registry }),
    ...(ca && { ca }),
  }
}

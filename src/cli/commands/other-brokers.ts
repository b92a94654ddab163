// Finds the variables of the shell through which the program of `ottla run` would reach another
// broker or registry than that of the run.
import { isLoopback } from '../../base/loopback.ts'
import type { Variables } from '../../config/environment.ts'

/** The names under which applications find a cluster, without case and punctuation. */
const OF_BROKER =
  /(KAFKA|REDPANDA|OTTLA)(BROKER|BOOTSTRAP|SEED|SERVER|CLUSTER)?(BROKER|BOOTSTRAP|SEED|SERVER|PEER|HOST|HOSTNAME|URL|URI|ADDR|ADDRESS|ADDRESSE|ENDPOINT|LIST|CONNECTIONSTRING)S?$|BOOTSTRAPSERVERS?$|^CONNECTIONSTRINGSKAFKA$/
const OF_REGISTRY = /SCHEMAREGISTRY((URL|URI|HOST|ADDR|ADDRESS|ENDPOINT)S?)?$|SCHEMAREGISTRYURL/
/** With such a name, a value with a host and a port is a broker's address. */
const NEAR_BROKER = /KAFKA|REDPANDA|RPK|BROKERS|BOOTSTRAP/
const OF_OTHER_SERVER =
  /CONNECT(?!ION)|ZOOKEEPER|ZK|JMX|REST|METRIC|EXPORTER|VOTER|QUORUM|IMAGE|TAG|UI$|UI(HOST|URL)|ADMIN|MQTT|SCHEMA/
const HOST_AND_PORT = /^((kafka|plaintext|ssl|sasl_\w+):\/\/)?[\w.-]+:\d{4,5}(,|$)/i
/** The servers within options of Java or within JSON. */
const EMBEDDED = /bootstrap[-._]?servers"?[=:] ?"?([\w.:,-]+)/i
/** Such a value is a broker's address under any name but these. */
const BROKER_VALUE = /^(kafka(\+ssl)?:\/\/|[\w.-]+:9092(,|$))/
const NO_ADDRESS_NAME = /LISTENER|PROXY|IMAGE|TAG$/
/** A count, a switch, a path, and the registry that Confluent's serializers have in memory. */
const NO_ADDRESS = /^(\d*|true|false|yes|no|on|off|[./].*|mock:.*)$/i
const ADDRESS = /^(?:[\w+]+:\/\/)?(?:[^@/]*@)?(\[[^\]]*\]|[^:/@]*)(?::(\d+))?(?:\/.*)?$/
const USUAL_PORT = '9092'

const plain = (name: string) => name.toUpperCase().replace(/[^A-Z\d]/g, '')

export function isOfRegistry(name: string): boolean {
  return OF_REGISTRY.test(plain(name))
}

function isAddressVariable(name: string, value = ''): boolean {
  if (NO_ADDRESS.test(value)) return false
  if (isOfRegistry(name)) return /[:.]|^localhost$/.test(value) || /HOST$/.test(plain(name))
  // With HTTP, KAFKA_URL is where a script downloads Kafka.
  if (OF_BROKER.test(plain(name))) return !/^https?:/.test(value)
  if (NO_ADDRESS_NAME.test(plain(name))) return false
  const isNear = NEAR_BROKER.test(plain(name)) && !OF_OTHER_SERVER.test(plain(name))
  return BROKER_VALUE.test(value) || (isNear && HOST_AND_PORT.test(value)) || EMBEDDED.test(value)
}

/** Returns the names of the variables with an address that is none of `ours`, sorted. */
export function namesLeadingElsewhere(variables: Variables, ours: readonly string[]): string[] {
  const places = new Set(ours.map((address) => placeOf(address, USUAL_PORT)))
  const leadsElsewhere = (name: string, value = '') => {
    // A variable with a host alone has its port in a sibling.
    const port = variables[name.replace(/(_HOST(NAME)?)?$/i, '_PORT')] ?? USUAL_PORT
    const addresses = (EMBEDDED.exec(value)?.[1] ?? value).trim().split(/[\s,;]+/)
    return addresses.some((address) => !places.has(placeOf(address, port)))
  }
  return Object.keys(variables)
    .filter((name) => isAddressVariable(name, variables[name]))
    .filter((name) => leadsElsewhere(name, variables[name]))
    .sort()
}

/** Returns the host and the port of an address or URL, with one name for this machine. */
function placeOf(address: string, usualPort: string): string {
  const [, given = address, port = usualPort] = ADDRESS.exec(address) ?? []
  const host = given.replace(/^\[|\]$/g, '').toLowerCase()
  return `${isLoopback(host) || ['', '0.0.0.0', '::'].includes(host) ? '' : host}:${port}`
}

/** Returns what `--env NAME` sets. A host that has its port in a sibling gets only the first host. */
export function addressVariables(name: string, servers: string, inherited: Variables) {
  const portName = name.replace(/_HOST(NAME)?$/i, '_PORT')
  const [, host, port = ''] = ADDRESS.exec(servers.split(',')[0] ?? '') ?? []
  const isApart = portName !== name && /^\d+$/.test(inherited[portName] ?? '')
  return isApart && host ? { [name]: host, [portName]: port } : { [name]: servers }
}

/** Values are not shown, since they may contain passwords. */
export function refusalOf(names: readonly string[], inherited: Variables, hasRegistry: boolean) {
  const within = names.find((name) => EMBEDDED.test(inherited[name] ?? ''))
  if (within !== undefined) {
    return `the program could reach another server through ${within}. Take the bootstrap servers out of it, or add --keep-env ${within}`
  }
  const each = (option: string) => names.map((name) => `${option} ${name}`).join(' ')
  const needsRegistry = !hasRegistry && names.some(isOfRegistry)
  const ours = `${needsRegistry ? '--with registry ' : ''}${each('--env')}`
  return `the program could reach another server through ${names.join(', ')}. Add ${ours} to give it the address of this run, or ${each('--keep-env')} to keep yours`
}

// Tells brokers and registries from the other services, which often have the same images.
import { posix } from 'node:path'
import type { Container } from './container.ts'
import type { Command } from './shell/script.ts'

export type ServiceKind = 'kafka' | 'redpanda' | 'registry'

const KAFKA_IMAGE =
  /^(cp-(enterprise-)?kafka|cp-server(-native)?|confluent-local|fast-data-dev|ottla|((apache|bitnami|docker)-)?kafka(-(native|kraft|local|docker|server|broker))?)$/
const REDPANDA_IMAGE = /^redpanda(-(unstable|nightly))?$/
const REGISTRY_IMAGE = /^(cp-)?schema-registry$/
const TOOL_IMAGES = [KAFKA_IMAGE, REDPANDA_IMAGE, /^(cp-)?k(afka)?cat$/]
/** Words in the names of services that set something up. */
const SETS_UP = /init|setup|seed|provision|bootstrap|creat|topics?$|acls?$/i
const KAFKA_PORT = 9092
const BROKER_VARIABLE =
  /^KAFKA_(CFG_)?((ADVERTISED_)?LISTENERS|ADVERTISED_HOST_NAME|PROCESS_ROLES)$/
/** Words in the names of programs around Kafka, which may share a broker's `env_file`. */
const OF_OTHERS =
  /(^|[^a-z])(zookeeper|zk|ui|connect|rest|exporter|manager|console|registry|init|setup|producer|consumer|client|app|api|service|worker|proxy|gateway)($|[^a-z])/
/** The programs with which the images of Kafka start a broker. */
const STARTER =
  /^(kafka-server-start(\.sh)?|start-kafka\.sh|(docker-)?entrypoint\.sh|__cacert_entrypoint\.sh|run(\.sh)?|launch|start|serve)$/

/** Returns the kind of each service, or undefined for those that are not started. */
export function kindsOf(all: readonly Container[]): Map<Container, ServiceKind | undefined> {
  const kinds = new Map(all.map((container) => [container, kindOf(container, false)]))
  if ([...kinds.values()].some((kind) => kind === 'kafka' || kind === 'redpanda')) return kinds
  return new Map(all.map((container) => [container, kindOf(container, true)]))
}

/** Reports whether a service has a command, and may have Kafka's tools or rpk for it. */
export function usesKafkasTools(container: Container): boolean {
  const { commandLine } = container
  return commandLine.length > 0 && (hasKnownImage(container) || callsTools(container))
}

/**
 * Reports whether a service that is not started is there to set up a cluster, and so may use only
 * programs that are known. `isSetup` says that its commands speak of changes.
 */
export function isHelper(container: Container, isSetup: boolean): boolean {
  const { name, images, commandLine } = container
  const hasTools = images.some((image) => TOOL_IMAGES.some((it) => it.test(posix.basename(image))))
  if (commandLine.length > 0 && hasTools && !container.isBuilt) return true
  if (
    !SETS_UP.test(name) ||
    /(^|[^a-z])(ui|connect(or)?s?|schemas?)($|[^a-z])/i.test(`${name} ${images}`)
  )
    return false
  return isSetup || /kafka|redpanda|topic/i.test(name) || (hasTools && commandLine.length > 0)
}

function callsTools({ commandLine, commands }: Container): boolean {
  return [commandLine, ...commands.map(({ words }) => words)].some((words) =>
    /kafka-(topics|configs|acls|console-)|rpk (topic|acl|security)/.test(words.join(' ')),
  )
}

/** `lacksBroker` says that the file has no broker, unless a Dockerfile's command starts one. */
function kindOf(container: Container, lacksBroker: boolean): ServiceKind | undefined {
  const { name, images, variables, commands, ports } = container
  const hasImage = (pattern: RegExp) => images.some((image) => pattern.test(posix.basename(image)))
  const hasVariable = (pattern: RegExp) => [...variables.keys()].some((key) => pattern.test(key))
  const isConfigured = hasVariable(BROKER_VARIABLE)
  // The command of a Dockerfile may start the server in a way that cannot be read.
  const isBuiltServer =
    container.hasBuiltCommand &&
    (ports.some(({ target }) => target === KAFKA_PORT) ||
      ((isConfigured || lacksBroker) && !callsTools(container)))
  // A command that begins with an option is for the image's own entry point.
  const hasCommand =
    container.commandLine.length > 0 &&
    !isBuiltServer &&
    !(hasImage(/^ottla$/) && commands[0]?.program.startsWith('-'))
  if (redpandaStart(container) !== undefined) return 'redpanda'
  if (hasImage(REDPANDA_IMAGE)) return hasCommand ? undefined : 'redpanda'
  if (serverStart(container) !== undefined) return 'kafka'
  const labels = [name.toLowerCase(), ...images.map((image) => posix.basename(image))]
  const isStore = hasVariable(/^SCHEMA_REGISTRY_KAFKASTORE_/)
  const mayBeRegistry =
    labels.some((label) => label.includes('registry')) || (hasImage(/^ottla$/) && !isConfigured)
  if (hasImage(REGISTRY_IMAGE) || (isStore && mayBeRegistry)) {
    return !hasCommand || (isStore && (ports.length > 0 || container.hasBuiltCommand))
      ? 'registry'
      : undefined
  }
  const isNamed =
    labels.some((label) => /kafka|broker|controller/.test(label)) &&
    !labels.some((label) => OF_OTHERS.test(label))
  const isOfZooKeeper = isNamed && hasVariable(/^(KAFKA_(CFG_)?)?ZOOKEEPER_CONNECT$/)
  // Tools such as Kafka Connect are built from the image of a broker.
  const isTool = container.isBuilt && !isConfigured && labels.some((label) => OF_OTHERS.test(label))
  const isOfKafka =
    (hasImage(KAFKA_IMAGE) && !isTool) ||
    (isNamed && (isConfigured || ports.some(({ target }) => target === KAFKA_PORT))) ||
    (isOfZooKeeper && container.isBuilt)
  if (!isOfKafka) return undefined
  const starts = commands.some(({ program, words }) => {
    return STARTER.test(program) && !/zookeeper|kafka-topics|--create/.test(words.join(' '))
  })
  // A script that is only in the image is taken to start the broker whose ports are published.
  return !hasCommand || starts || (isConfigured && ports.length > 0) ? 'kafka' : undefined
}

/** Reports whether the defaults of a broker's image are known. */
export function hasKnownImage({ images }: Container): boolean {
  const names = images.map((image) => posix.basename(image))
  return names.some((name) =>
    [KAFKA_IMAGE, REDPANDA_IMAGE, REGISTRY_IMAGE].some((it) => it.test(name)),
  )
}

/** Returns the command that starts Kafka with its own script, from the script's name on. */
export function serverStart({ commands, images }: Container): Command | undefined {
  // Ubuntu's image passes its command to that script.
  const [first] = images.some((image) => image.endsWith('ubuntu/kafka')) ? commands : []
  if (first?.program.endsWith('.properties')) {
    return { ...first, words: ['kafka-server-start.sh', ...first.words] }
  }
  for (const command of commands) {
    const at = command.words.findIndex((word) => /(^|\/)kafka-server-start(\.sh)?$/.test(word))
    if (at !== -1 && at < 3 && command.program !== 'chmod') {
      return { ...command, words: command.words.slice(at) }
    }
  }
  return undefined
}

/** Returns the command that starts Redpanda. One of its words may hold several. */
export function redpandaStart({ commands, images }: Container): Command | undefined {
  const isRedpanda = images.some((image) => REDPANDA_IMAGE.test(posix.basename(image)))
  return commands.find(({ words }) => {
    const line = words.map((word) => word.trim()).join(' ')
    return (
      /(^|[ /])redpanda start( |$)/.test(line) || (isRedpanda && /^(\S*rpk )?start\b/.test(line))
    )
  })
}

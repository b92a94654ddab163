import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { Credentials, type Profile } from '../security/profiles.ts'
import { type ServerCluster, startCluster } from './cluster.ts'
import { ottlaMain } from './ottla.ts'
import type { Server, Settings } from './server.ts'

// `SECURED` makes the clients of all suites use TLS and authenticate as a user with permissions of
// its own. `NODES` gives them a cluster: `SECURED=scram NODES=3 compat-tests/run java-4.4.0`.

const folder = fileURLToPath(new URL('../.tools/credentials', import.meta.url))
const credentials = new Credentials(folder)

const profiles: Readonly<Record<string, () => Profile>> = {
  plain: () => credentials.password('PLAIN', 'ann'),
  scram: () => credentials.password('SCRAM-SHA-512', 'ann'),
  certificate: () => credentials.mutualTls,
  token: () => credentials.token,
}

export function isSecured(): boolean {
  return process.env['SECURED'] !== undefined
}

/** Returns how clients authenticate, or undefined if they are anonymous. */
export function accessProfile(): Profile | undefined {
  const name = process.env['SECURED']
  if (name === undefined) return undefined
  const profile = profiles[name]
  if (profile === undefined) throw new Error(`SECURED must be one of ${Object.keys(profiles)}`)
  if (!existsSync(credentials.at('token.jwt'))) makeCredentials()
  return profile()
}

function makeCredentials(): void {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  credentials.make()
}

/**
 * Returns the environment variables for the programs of a suite. The credentials are created each
 * time, since they expire after some hours.
 */
export function accessEnvironment(): Readonly<Record<string, string>> {
  if (!isSecured()) return {}
  makeCredentials()
  const { java, librdkafka, aiokafka } = accessProfile()!
  const [ofJava, ofKcat] = [credentials.at('java.properties'), credentials.at('kcat.conf')]
  writeFileSync(ofJava, linesOf(java))
  writeFileSync(ofKcat, linesOf(librdkafka))
  return {
    CLIENT_PROPERTIES: ofJava,
    JAVA_TOOL_OPTIONS: credentials.javaOptions.join(' '),
    KCAT_CONFIG: ofKcat,
    CLIENT_ACCESS: aiokafka,
  }
}

function linesOf(settings: Settings): string {
  return Object.entries(settings)
    .map(([key, value]) => `${key}=${value}\n`)
    .join('')
}

/** Returns the number of nodes in the cluster under test. */
export function nodeCount(): number {
  return Number(process.env['NODES'] ?? 1)
}

/** Starts `NODES` nodes for clients that authenticate with `access`. */
export async function startNodes(settings: Settings, access: Profile | undefined): Promise<Server> {
  const security = access === undefined ? {} : securityFor(access)
  // Topics have one replica, as suites expect of a single node; internal topics have a replica on
  // each node.
  const alone = { 'default.replication.factor': '1', 'min.insync.replicas': '1' }
  const cluster = await startCluster(
    { ...alone, ...settings, ...security },
    { kind: 'ottla', nodes: nodeCount() },
  )
  if (access !== undefined) {
    const everything = ['--cluster', ...['-t', '*', '-g', '*', '--transactional-id', '*']]
    const create = ['acl', 'create', '--allow', 'ann', ...everything, '-b', cluster.address]
    execFileSync(process.execPath, [ottlaMain, ...create], { stdio: 'pipe' })
  }
  return new NodesAsOne(cluster, access !== undefined)
}

/** Settings for an authorizer and for a listener that authenticates ann. */
function securityFor({ protocol }: Profile): Settings {
  return {
    ...credentials.serverSettings,
    'listener.security.protocol.map': `PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:${protocol}`,
    'listener.name.ssl.ssl.client.auth': protocol === 'SSL' ? 'required' : 'none',
    'ssl.principal.mapping.rules': 'RULE:^CN=([^,]+),.*$/$1/',
    'ottla.sasl.users': 'ann:ann-secret',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  }
}

/** Several nodes that are stopped and started together. */
class NodesAsOne implements Server {
  readonly kind = 'ottla'
  readonly address: string
  readonly dataDirectory: string | undefined
  readonly #cluster: ServerCluster

  constructor(cluster: ServerCluster, isSecured: boolean) {
    const [first] = cluster.nodes
    if (first === undefined) throw new Error('NODES must be 1 or more')
    this.address = isSecured ? first.tlsAddress : first.process.address
    this.dataDirectory = first.process.dataDirectory
    this.#cluster = cluster
  }

  start(): Promise<void> {
    return this.#each((node) => node.start())
  }

  stop(): Promise<void> {
    return this.#each((node) => node.stop())
  }

  kill(): Promise<void> {
    return this.#each((node) => node.kill())
  }

  dispose(): Promise<void> {
    return this.#cluster.dispose()
  }

  log(): string {
    return this.#cluster.nodes.map(({ process }) => process.log()).join('\n')
  }

  async #each(act: (node: Server) => Promise<void>): Promise<void> {
    await Promise.all(this.#cluster.nodes.map(({ process }) => act(process)))
  }
}

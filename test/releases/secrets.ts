import { join } from 'node:path'
import type { EmbeddedBroker } from '../../src/embed/contract/contract.ts'
import { NodeRandom } from '../../src/env/node/random.ts'
import { quietLogger } from '../../src/env/quiet-logger.ts'
import { Keyring } from '../../src/security/keyring.ts'
import { passwordOf, SERVICES, TOPIC } from '../secrets.ts'
import { libraryOf, SETTINGS } from './deployments.ts'

// What the recording of format 8 and its test have in common.

export const [OWNER, EDITOR] = ['ann', 'bob']
const KEY = Buffer.alloc(32, 8)

/** A mirror is recorded without its node, which would dial the source when it is opened. */
export const MIRROR = {
  cluster: { keyring: new Keyring([KEY], new NodeRandom(), quietLogger) },
  name: 'old',
  properties: Object.entries({ 'bootstrap.servers': 'source:9092', 'sasl.password': 'secret' }),
}

/** `main` is the dist/main.js of a build. `folder` has the bucket, and `node` in it the data. */
export function startOn(main: string, folder: string, node: string): Promise<EmbeddedBroker> {
  const { 'sasl.enabled.mechanisms': _, ...settings } = SETTINGS
  return libraryOf(main).startBroker({
    ...SERVICES,
    users: [OWNER, EDITOR].map((username) => ({ username, password: passwordOf(username) })),
    storage: { dir: join(folder, node) },
    topics: [TOPIC],
    properties: {
      ...settings,
      'super.users': `User:${OWNER};User:${EDITOR}`,
      'ottla.remote.storage.url': `file:${join(folder, 'bucket')}`,
      'ottla.secrets.keys': KEY.toString('base64'),
    },
  })
}

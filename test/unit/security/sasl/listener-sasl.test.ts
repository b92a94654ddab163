import { expect, test } from 'vitest'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { NodeRandom } from '../../../../src/env/node/random.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { ListenerSasl } from '../../../../src/security/sasl/listener-sasl.ts'
import {
  credentialFrom,
  MIN_ITERATIONS,
  newSalt,
  saltedPassword,
} from '../../../../src/security/sasl/scram.ts'

test('no node, and no restart, gives away which SCRAM users exist', async () => {
  const random = new NodeRandom()
  const salt = newSalt(random)
  const salted = saltedPassword('SCRAM-SHA-256', 'secret', salt, MIN_ITERATIONS)
  const stored = credentialFrom('SCRAM-SHA-256', salted, salt, MIN_ITERATIONS)
  const node = () =>
    new ListenerSasl({
      config: BrokerConfig.of({
        'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
        'ottla.sasl.users': 'configured:secret',
      }),
      clock: new NodeClock(),
      random,
      logger: quietLogger,
      readFile: () => Buffer.alloc(0),
      credentials: {
        credentialOf: (_, user) => (user === 'stored' ? stored : undefined),
        saltSecret: () => 'known to all nodes',
        tokenOf: () => undefined,
      },
      listener: 'CLIENTS',
    })
  const nodes = [node(), node()]
  const saltsOf = (user: string) =>
    Promise.all(
      nodes.map(async (each) => {
        const first = Buffer.from(`n,,n=${user},r=abcdef`)
        const response = await each.begin('SCRAM-SHA-256')!.step(first)
        return /s=([^,]+)/.exec(response.token.toString())![1]
      }),
    )
  for (const user of ['stored', 'configured', 'nobody']) {
    const [one, other] = await saltsOf(user)
    expect(one, user).toBe(other)
  }
})

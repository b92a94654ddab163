import { SeededRandom } from '../sim/seeded-random.ts'
import { HostileClient, withinTimeout } from './hostile-client.ts'

const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'OAUTHBEARER', 'GSSAPI', ''] as const

/** First token of a client with an account, by mechanism. */
const HONEST = [
  '\0ann\0secret',
  'n,,n=ann,r=abcdefghij',
  `c=biws,r=abcdefghij,p=${'A'.repeat(43)}=`,
  'n,,\u0001auth=Bearer e30.e30.e30\u0001\u0001',
].map((text) => Buffer.from(text))

/** The user `ann` has the password `secret`. */
export const settingsForLogins = {
  listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,OAUTHBEARER',
  'sasl.oauthbearer.jwks.endpoint.url': 'http://127.0.0.1:1/keys',
  'sasl.oauthbearer.expected.audience': 'kafka',
  'sasl.oauthbearer.expected.issuer': 'login',
  'ottla.sasl.users': 'ann:secret',
  'connection.failed.authentication.delay.ms': '0',
}

export interface LoginResult {
  readonly refused: number
  readonly closed: number
}

/**
 * Sends logins with any mechanism, in any order, each of them damaged, to a listener with the
 * settings above. Throws if one of them succeeds.
 */
export async function fuzzLogins(port: number, cases: number, seed: number): Promise<LoginResult> {
  const random = new SeededRandom(seed)
  const counts = { refused: 0, closed: 0 }
  for (let index = 0; index < cases; index++) {
    const client = await HostileClient.connect(port)
    const steps = Array.from({ length: random.between(1, 5) }, () => stepOf(client, random))
    for (const step of steps) {
      if (client.raw.closed) break
      const due = client.raw.frames.length + 1
      client.raw.send(step)
      await withinTimeout(client.raw.responses(due), `an answer to ${step.toString('hex')}`)
    }
    if (client.raw.closed) counts.closed++
    else {
      counts.refused++
      client.raw.send(client.frame('Metadata', 1, { topics: null }))
      await withinTimeout(client.raw.closing(), `a close after ${steps.map(String)}`)
    }
    client.destroy()
  }
  return counts
}

function stepOf(client: HostileClient, random: SeededRandom): Buffer {
  const token = damaged(random.pick(HONEST), random)
  switch (random.below(4)) {
    case 0: {
      // After SaslHandshake v0, tokens have no header.
      const mechanism = random.pick(MECHANISMS)
      return client.frame('SaslHandshake', random.below(2), { mechanism })
    }
    case 1: {
      const size = Buffer.alloc(4)
      size.writeInt32BE(token.length)
      return Buffer.concat([size, token])
    }
    default:
      return client.frame('SaslAuthenticate', random.below(3), { authBytes: token })
  }
}

function damaged(token: Buffer, random: SeededRandom): Buffer {
  const at = random.below(token.length)
  const [before, after] = [token.subarray(0, at), token.subarray(at)]
  const choices = [
    before,
    Buffer.concat([before, after.subarray(1)]),
    Buffer.concat([before, random.bytes(random.between(1, 9)), after]),
    Buffer.concat([token, random.bytes(random.between(1, 9))]),
  ]
  const chosen = random.pick(choices)
  // The mutation may restore the correct token, with or without an authorization id; such a case is
  // skipped.
  return /^(ann)?\0ann\0secret$/.test(chosen.toString('latin1')) ? before : chosen
}

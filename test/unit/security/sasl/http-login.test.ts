import { expect, test } from 'vitest'
import { ErrorCode } from '#protocol'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { NodeRandom } from '../../../../src/env/node/random.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { ConnectionStringSasl } from '../../../../src/security/sasl/connection-string.ts'
import { TooManyLogins } from '../../../../src/security/sasl/exchange.ts'
import { HttpLogin } from '../../../../src/security/sasl/http-login.ts'
import { ListenerSasl } from '../../../../src/security/sasl/listener-sasl.ts'
import {
  credentialFrom,
  MIN_ITERATIONS,
  newSalt,
  type ScramCredential,
  saltedPassword,
} from '../../../../src/security/sasl/scram.ts'

const random = new NodeRandom()
const GUESSES = 50

function credential(password: string): ScramCredential {
  const salt = newSalt(random)
  const salted = saltedPassword('SCRAM-SHA-512', password, salt, MIN_ITERATIONS)
  return credentialFrom('SCRAM-SHA-512', salted, salt, MIN_ITERATIONS)
}

/** An HTTP port with users that are stored in the cluster. */
function port() {
  const clock = new NodeClock()
  const users = new Map([['ann', credential('secret')]])
  const sasl = new ListenerSasl({
    config: BrokerConfig.of({
      'sasl.enabled.mechanisms': 'SCRAM-SHA-256,SCRAM-SHA-512',
      'connection.failed.authentication.delay.ms': '0',
    }),
    clock,
    random,
    logger: quietLogger,
    readFile: () => Buffer.alloc(0),
    credentials: {
      credentialOf: (mechanism, user) =>
        mechanism === 'SCRAM-SHA-512' ? users.get(user) : undefined,
      saltSecret: () => 'known to all nodes',
      tokenOf: () => undefined,
    },
    listener: 'CLIENTS',
  })
  const login = new HttpLogin(clock, random)
  const logIn = (remoteAddress: string, password: string, user = 'ann') => {
    const authorization = `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`
    return login.userOf({ authorization, remoteAddress }, sasl)
  }
  /** Guesses many passwords at once, and returns how many of them have been refused so far. */
  const guess = (remoteAddress: string, userOf = (_at: number) => 'ann') => {
    let refused = 0
    const guesses = Array.from({ length: GUESSES }, async (_, at) => {
      expect(await logIn(remoteAddress, `guess ${at}`, userOf(at))).toBeUndefined()
      refused++
    })
    return { refused: () => refused, all: Promise.all(guesses) }
  }
  return { users, logIn, guess, eventHubs: new ConnectionStringSasl(sasl, clock, random) }
}

test('whoever guesses passwords on an HTTP port does not delay other clients', async () => {
  const { logIn, guess } = port()
  const guesses = guess('10.0.0.1', (at) => `user-${at}`)
  expect(await logIn('10.0.0.2', 'secret')).toBe('ann')
  expect(guesses.refused()).toBeLessThan(GUESSES / 2)
  await guesses.all
})

test('failed logins of one user keep out no other at the same address', async () => {
  const { logIn } = port()
  const outcomes: unknown[] = []
  const note = (outcome: unknown) => outcomes.push(outcome)
  const failing = Array.from({ length: 300 }, () =>
    logIn('10.0.0.1', 'old', 'bob').then(note, note),
  )
  expect(await logIn('10.0.0.1', 'secret')).toBe('ann')
  // Those for which there is no room are not told that their password is wrong.
  expect(outcomes.slice(0, 40)).toEqual(Array(40).fill(expect.any(TooManyLogins)))
  expect(outcomes.length).toBeLessThan(100)
  await Promise.all(failing)
})

test('a client of Event Hubs whose key finds no room gets an error after which it retries', async () => {
  const { eventHubs } = port()
  const logIn = async (user: string, key: string) => {
    const password = `Endpoint=sb://a/;SharedAccessKeyName=${user};SharedAccessKey=${key}`
    return eventHubs.begin('PLAIN')?.step(Buffer.from(`\0$ConnectionString\0${password}`))
  }
  const failing = Promise.allSettled(Array.from({ length: 300 }, () => logIn('bob', 'old')))
  const [last, other] = [logIn('bob', 'old'), logIn('ann', 'secret')]
  await expect(last).rejects.toMatchObject({ code: ErrorCode.THROTTLING_QUOTA_EXCEEDED })
  expect(await other).toMatchObject({ authenticated: { name: 'ann' } })
  await failing
})

test('a client of an HTTP port that sends its password with each request waits for it once', async () => {
  const { logIn, guess } = port()
  expect(await logIn('10.0.0.1', 'secret')).toBe('ann')
  const guesses = guess('10.0.0.1')
  expect(await logIn('10.0.0.1', 'secret')).toBe('ann')
  expect(guesses.refused()).toBe(0)
  await guesses.all
})

test('a changed password and a deleted user count from the next request on', async () => {
  const { users, logIn } = port()
  expect(await logIn('10.0.0.1', 'secret')).toBe('ann')
  users.set('ann', credential('other'))
  expect(await logIn('10.0.0.1', 'secret')).toBeUndefined()
  expect(await logIn('10.0.0.1', 'other')).toBe('ann')
  users.delete('ann')
  expect(await logIn('10.0.0.1', 'other')).toBeUndefined()
})

import { createHash, createHmac } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { SaslFailure } from '../../../../src/security/sasl/exchange.ts'
import { JaasError, parseJaas, parseJaasFile } from '../../../../src/security/sasl/jaas.ts'
import { PlainExchange } from '../../../../src/security/sasl/plain.ts'
import {
  credentialFrom,
  ScramExchange,
  type ScramMechanism,
  type ScramUsers,
  saltedPassword,
} from '../../../../src/security/sasl/scram.ts'

function users(
  mechanism: ScramMechanism,
  password: string,
  salt: Buffer,
  nonce: string,
): ScramUsers {
  const salted = saltedPassword(mechanism, password, salt, 4096)
  const credential = credentialFrom(mechanism, salted, salt, 4096)
  return {
    credentialOf: (user) => (user === 'user' ? credential : undefined),
    saltFor: () => Buffer.from('salt of nobody'),
    nonce: () => nonce,
  }
}

describe('SCRAM', () => {
  const rfc7677 = users(
    'SCRAM-SHA-256',
    'pencil',
    Buffer.from('W22ZaJ0SNY7soEsUEjb6gQ==', 'base64'),
    '%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0',
  )
  const clientFirst = Buffer.from('n,,n=user,r=rOprNGfwEbeRWgbNEkqO')
  const clientFinal =
    'c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ='

  test('the example of RFC 7677', () => {
    const exchange = new ScramExchange('SCRAM-SHA-256', rfc7677)
    expect(exchange.step(clientFirst).token.toString()).toBe(
      'r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096',
    )
    const last = exchange.step(Buffer.from(clientFinal))
    expect(last.token.toString()).toBe('v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=')
    expect(last.authenticated).toEqual({ name: 'user' })
  })

  test('a nonce that librdkafka before 2.6.1 has doubled is accepted if it is signed', () => {
    const salt = Buffer.from('W22ZaJ0SNY7soEsUEjb6gQ==', 'base64')
    const salted = saltedPassword('SCRAM-SHA-256', 'pencil', salt, 4096)
    const exchange = new ScramExchange('SCRAM-SHA-256', rfc7677)
    const serverFirst = exchange.step(clientFirst).token.toString()
    const nonce = /^r=([^,]+)/.exec(serverFirst)![1]!
    const withoutProof = `c=biws,r=rOprNGfwEbeRWgbNEkqO${nonce}`
    const signed = `n=user,r=rOprNGfwEbeRWgbNEkqO,${serverFirst},${withoutProof}`
    const clientKey = createHmac('sha256', salted).update('Client Key').digest()
    const storedKey = createHash('sha256').update(clientKey).digest()
    const signature = createHmac('sha256', storedKey).update(signed).digest()
    const proof = Buffer.from(clientKey.map((byte, index) => byte ^ signature[index]!))
    const final = Buffer.from(`${withoutProof},p=${proof.toString('base64')}`)
    expect(exchange.step(final).authenticated).toEqual({ name: 'user' })
  })

  test.each([
    ['another nonce', clientFinal.replace('rOpr', 'rOpx')],
    ['another proof', clientFinal.replace('p=dH', 'p=dX')],
    ['a short proof', clientFinal.replace(/p=.*/, 'p=dHzb')],
    ['another channel binding', clientFinal.replace('c=biws', 'c=eSws')],
  ])('%s is refused', (_, final) => {
    const exchange = new ScramExchange('SCRAM-SHA-256', rfc7677)
    exchange.step(clientFirst)
    expect(() => exchange.step(Buffer.from(final))).toThrow(SaslFailure)
  })

  test('an unknown user gets the same messages as a wrong password', () => {
    const responsesTo = (user: string) => {
      const exchange = new ScramExchange('SCRAM-SHA-256', rfc7677)
      const first = exchange.step(Buffer.from(`n,,n=${user},r=abc`)).token.toString()
      const nonce = /^r=([^,]+)/.exec(first)![1]!
      const proof = Buffer.alloc(32).toString('base64')
      const last = () => exchange.step(Buffer.from(`c=biws,r=${nonce},p=${proof}`))
      let message = ''
      try {
        last()
      } catch (error) {
        message = String(error)
      }
      return { form: first.replace(/s=[^,]+/, 's='), message }
    }
    expect(responsesTo('nobody')).toEqual(responsesTo('user'))
  })

  test.each([
    '',
    'n,,',
    'p=tls-unique,,n=user,r=x',
    'y,,n=user,r=x',
    'n,,n=us=er,r=x',
    'n,,r=x,n=user',
    `n,,n=user,r=${'x'.repeat(300)}`,
  ])('the first message %j is refused', (text) => {
    const exchange = new ScramExchange('SCRAM-SHA-512', rfc7677)
    expect(() => exchange.step(Buffer.from(text))).toThrow(SaslFailure)
  })

  test('commas and equals signs in names are unescaped', () => {
    let requested = ''
    const spy: ScramUsers = {
      ...rfc7677,
      credentialOf: (user) => {
        requested = user
        return undefined
      },
    }
    new ScramExchange('SCRAM-SHA-512', spy).step(Buffer.from('n,,n=a=2Cb=3Dc,r=x'))
    expect(requested).toBe('a,b=c')
  })
})

describe('PLAIN', () => {
  const exchange = () => new PlainExchange((user) => (user === 'ann' ? 'pässword' : undefined))

  test('the right password', () => {
    expect(exchange().step(Buffer.from('\0ann\0pässword')).authenticated).toEqual({ name: 'ann' })
    expect(exchange().step(Buffer.from('ann\0ann\0pässword')).authenticated).toEqual({
      name: 'ann',
    })
  })

  test.each([
    ['\0ann\0wrong', 'Invalid username or password'],
    ['\0nobody\0pässword', 'Invalid username or password'],
    ['bob\0ann\0pässword', 'authorization id'],
    ['\0ann\0', 'malformed'],
    ['\0\0x', 'malformed'],
    ['ann\0x', 'malformed'],
    ['\0ann\0x\0y', 'malformed'],
    ['', 'malformed'],
  ])('%j is refused', (token, reason) => {
    expect(() => exchange().step(Buffer.from(token))).toThrow(reason)
  })
})

describe('JAAS', () => {
  test('an entry as in server.properties', () => {
    const [entry] = parseJaas(
      'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="a\\"b;{}" user_ann=secret user_bob=\'x y\';',
    )
    expect(entry?.loginModule).toContain('PlainLoginModule')
    expect(Object.fromEntries(entry!.options)).toEqual({
      username: 'admin',
      password: 'a"b;{}',
      user_ann: 'secret',
      user_bob: 'x y',
    })
  })

  // Expected values from Kafka 4.4.
  test.each([
    ['a\\tb\\\\t', 'a\tb\\t'],
    ['a\\7b\\101\\477', "a\x07bA'7"],
    ['\\s\\d\\"', 'sd"'],
  ])('a password written as %s', (written, password) => {
    const [entry] = parseJaas(`x.PlainLoginModule required password="${written}";`)
    expect(entry?.options.get('password')).toBe(password)
  })

  test('a file with sections and comments', () => {
    const sections = parseJaasFile(`
      // the broker
      KafkaServer {
        org.apache.kafka.common.security.plain.PlainLoginModule required
          user_ann="1" # ann
          user_bob="2";
        org.apache.kafka.common.security.scram.ScramLoginModule required;
      };
      /* and a client */
      Client { x.Y optional a="b"; }
    `)
    expect([...sections.keys()]).toEqual(['KafkaServer', 'Client'])
    expect(sections.get('KafkaServer')).toHaveLength(2)
  })

  test.each([
    'x',
    'x required a',
    'x required a=',
    'x sometimes;',
    'x required "a',
    '{',
    'x required = ;',
  ])('%j is refused', (text) => {
    expect(() => parseJaas(text)).toThrow(JaasError)
  })
})

import { expect, it } from 'vitest'
import { type LogLine, recordingLogger } from '../recording-logger.ts'
import { eventually, oneBroker, untilSame } from './side.ts'

const [ONE, TWO] = ['1', '2'].map((digit) => digit.repeat(64)) as [string, string]
const PASSWORD = 'password-at-the-source'

it('the login of a mirror is encrypted, gets a new key, and outlasts a wrong one', async () => {
  const login = {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.username': 'ann',
    'sasl.password': PASSWORD,
  }
  const users = { 'sasl.enabled.mechanisms': 'PLAIN', 'ottla.sasl.users': `ann:${PASSWORD}` }
  const lines: LogLine[] = []
  // With a disk that is not known to be in memory.
  const settings: Record<string, string> = { 'ottla.storage': 'disk' }
  const source = await oneBroker(users, { login })
  const copy = await oneBroker(settings, { logger: recordingLogger(lines, ['info', 'warn']) })
  const told = (text: string) => lines.filter(({ message }) => message.includes(text))
  const stored = (name = 'm') =>
    JSON.stringify([...copy.broker().context.metadata.current.mirrors.get(name)!.properties])
  const restartWith = async (keys: string) => {
    await copy.close()
    lines.length = 0
    settings['ottla.secrets.keys'] = keys
    await copy.start()
  }
  const expectCopies = async (rewritten: number) => {
    await eventually(() => told('need no key but the first')).toMatchObject([
      { fields: { rewritten } },
    ])
    await source.write('orders', ['more'])
    await untilSame(source, copy, 'orders')
  }
  const words = Object.entries(login).flatMap((pair) => ['--source-property', pair.join('=')])
  await source.create('orders')
  await copy.must(`mirror create m orders --no-acls -s ${source.address}`, ...words)
  expect(stored()).toContain(PASSWORD)
  expect(told('plain text')).toMatchObject([{ level: 'warn' }])

  await restartWith(ONE)
  await expectCopies(1)
  const withOne = stored()
  expect(withOne).not.toContain(PASSWORD)

  await restartWith(TWO)
  await eventually(() => copy.mirror()).toMatchObject({
    state: 'failing',
    source: source.address,
    problems: [{ message: expect.stringMatching(/needs the key \w{16}.*ottla\.secrets\.keys/) }],
  })
  expect(stored()).toBe(withOne)

  await restartWith(`${TWO},${ONE}`)
  await expectCopies(1)
  await restartWith(TWO)
  await expectCopies(0)
  await source.create('other')
  await copy.must(`mirror create n other --no-acls -s ${source.address}`, ...words)
  expect(stored('n')).toContain('ottla.encrypted')
  expect(stored('n')).not.toContain(PASSWORD)
})

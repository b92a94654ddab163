import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { decideAlterScramCredentials } from '../../../../src/broker/controller/alter-scram-credentials.ts'
import { scramKey } from '../../../../src/broker/metadata/image.ts'
import { emptyImage } from '../../../../src/broker/metadata/metadata-image.ts'

const SHA_256 = 1
const secret = Buffer.alloc(32, 1)

function credential(name: string) {
  return { name, mechanism: SHA_256, iterations: 4096, salt: secret, saltedPassword: secret }
}

it('limits the number of SCRAM credentials, of which existing ones can still be changed', () => {
  const [stored] = decideAlterScramCredentials(emptyImage('c'), [], [credential('0')]).records
  if (stored?.type !== 'UserScramCredentialRecord') throw new Error('nothing is stored')
  const names = Array.from({ length: 100_000 }, (_, index) => `${index}`)
  const scramCredentials = new Map(names.map((name) => [scramKey(SHA_256, name), stored]))
  const { records, response } = decideAlterScramCredentials(
    { ...emptyImage('c'), scramCredentials },
    [],
    [credential('0'), credential('another')],
  )
  expect(records).toHaveLength(1)
  expect(response.get('0')?.error).toBeUndefined()
  expect(response.get('another')?.error?.code).toBe(ErrorCode.POLICY_VIOLATION)
})

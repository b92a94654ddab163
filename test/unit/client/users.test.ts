import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { scramUsers } from '../../../src/client/users.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { clientOf } from './with-client.ts'

it('a user is left out only if the broker has no credentials of that user', async () => {
  const client = await clientOf(await startBroker())
  expect(await scramUsers(client, ['ada'])).toEqual([])
  await expect(scramUsers(client, ['ada', 'ada'])).rejects.toMatchObject({
    code: ErrorCode.DUPLICATE_RESOURCE,
  })
})

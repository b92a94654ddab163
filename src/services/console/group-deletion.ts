import { ErrorCode } from '#protocol'
import { deleteGroups } from '../../client/groups.ts'
import { HttpError } from '../../http/http-error.ts'
import { Operation, ResourceType } from '../../security/acls/acl.ts'
import type { ActionRequest } from './request.ts'

/** Deletes a group of any type, with its offsets. The coordinator refuses one that has members. */
export async function deleteGroup({ client, user, name }: ActionRequest): Promise<void> {
  if (!user.may(Operation.DELETE, ResourceType.GROUP, name)) {
    throw new HttpError(403, `you may not delete the group ${name}`)
  }
  const refusal = (await deleteGroups(client, [name])).get(name)
  if (refusal?.code === ErrorCode.NON_EMPTY_GROUP) {
    const remedy = 'stop them first; one that was killed counts until its session times out'
    throw new HttpError(409, `the group ${name} has members; ${remedy}`)
  }
  if (refusal?.code === ErrorCode.GROUP_ID_NOT_FOUND) {
    throw new HttpError(404, `there is no group ${name}`)
  }
  if (refusal !== undefined) throw refusal
}

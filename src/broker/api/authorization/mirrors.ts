import { Operation } from '../../../security/acls/acl.ts'
import { type Authorization, clusterRefused } from './authorization.ts'

/** Requires Alter on the cluster for changes: a mirror creates topics and ACLs, commits offsets. */
export const ottlaMirrorAuthorization: Authorization<'OttlaMirror'> = (
  access,
  context,
  request,
  handle,
) => {
  const onlyReads = request.action === 'describe' || request.action === 'status'
  if (access.mayOnCluster(onlyReads ? Operation.DESCRIBE : Operation.ALTER)) {
    return handle(context, request)
  }
  const errorMessage = `this needs the permission ${onlyReads ? 'Describe' : 'Alter'} on the cluster`
  return { errorCode: clusterRefused.errorCode, errorMessage, details: Buffer.alloc(0) }
}

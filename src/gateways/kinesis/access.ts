import { Operation, ResourceType } from '../../security/acls/acl.ts'
import { streamArn } from './api/arns.ts'
import { accessDenied } from './api/errors.ts'
import { type NamesStream, streamNameOf } from './api/members.ts'
import type { Call, Caller } from './operation.ts'
import type { Stream } from './streams/stream.ts'

/** An operation of Kafka's ACLs. */
export type Right = keyof typeof Operation

export function may({ user }: Pick<Caller, 'user'>, right: Right, stream: string): boolean {
  return user.may(Operation[right], ResourceType.TOPIC, stream)
}

/** Throws `KinesisError` if no ACL allows it. The error does not tell whether the stream exists. */
export function authorize(caller: Caller, right: Right, stream: string): void {
  if (may(caller, right, stream)) return
  const resource = streamArn(caller.region, stream)
  throw accessDenied(
    `User: ${caller.user.principal.name} is not authorized to perform this action on resource: ${resource} because no ACL allows ${right} on the topic ${stream}`,
  )
}

/** Resolves to the stream that a request names, as it is now. Rejects with `KinesisError`. */
export function streamFor(call: Call, right: Right, input: NamesStream): Promise<Stream> {
  const name = streamNameOf(input)
  authorize(call, right, name)
  return call.gateway.streams.current(name)
}

import type { HttpRequest, HttpResponse } from '../../env/env.ts'
import type { EndUser } from '../../http/listener-security.ts'
import type { Encoding } from './api/encoding.ts'
import { type Input, type Members, readInput, structure } from './api/shapes.ts'
import type { Gateway } from './gateway.ts'

export interface Caller {
  readonly user: EndUser
  /** The region in the signature. ARNs in responses name it. */
  readonly region: string
}

/** Finds who has sent a request, whose body it reads. Rejects with `KinesisError`. */
export type Authenticate = (
  request: HttpRequest,
  readBody: () => Promise<Buffer>,
) => Promise<Caller & { readonly body: Buffer }>

export interface Call extends Caller {
  readonly gateway: Gateway
  readonly encoding: Encoding
  readonly request: HttpRequest
}

/** The result of an operation that builds its HTTP response itself. */
export class RawOutput {
  readonly response: HttpResponse

  constructor(response: HttpResponse) {
    this.response = response
  }
}

/** Resolves to the members of the response, or to a `RawOutput`. */
export type Operation = (body: unknown, call: Call) => Promise<object>

/** The key is the operation's name in the Kinesis API. */
export type Operations = Readonly<Record<string, Operation>>

/** Defines an operation. `run` gets only input that has passed the shapes of `members`. */
export function operation<Of extends Members>(
  members: Of,
  run: (input: Input<Of>, call: Call) => Promise<object>,
): Operation {
  const shape = structure(members)
  return (body, call) => run(readInput(shape, body, call.encoding), call)
}

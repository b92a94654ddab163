import { ErrorCode, errorName } from './generated/errors.ts'

/** Node's default stack trace limit. */
const USUAL_STACK_FRAMES = 10

/**
 * An expected error with Kafka's error code. The module that detects the problem chooses the code;
 * handlers do not translate it. The error has a stack trace only with a raised limit (`node
 * --stack-trace-limit=50`), because capturing one costs six times as much as everything else, and a
 * request may name a hundred thousand unknown items.
 */
export class KafkaError extends Error {
  override readonly name = 'KafkaError'
  readonly code: ErrorCode

  constructor(code: ErrorCode, detail?: string) {
    const { stackTraceLimit } = Error
    // Unlike an assignment, this does not throw if the program has frozen `Error`.
    if (stackTraceLimit <= USUAL_STACK_FRAMES) Reflect.set(Error, 'stackTraceLimit', 0)
    super(detail ?? errorName(code))
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit)
    this.code = code
  }
}

const codes = new Map<number, ErrorCode>(Object.values(ErrorCode).map((code) => [code, code]))

/**
 * Returns the error code sent by another node, or UNKNOWN_SERVER_ERROR if only a newer release
 * knows it.
 */
export function errorCodeOf(code: number): ErrorCode {
  return codes.get(code) ?? ErrorCode.UNKNOWN_SERVER_ERROR
}

export { ErrorCode }

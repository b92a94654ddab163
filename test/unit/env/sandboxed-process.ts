import { addressOf, cFunctions } from '../../../src/env/node/libc.ts'
import { systemCalls } from '../../../src/env/node/system-calls.ts'

// A process that may not call sendfile, as in a container with a strict seccomp profile. Reports
// whether it can send files.
const SENDFILE = process.arch === 'arm64' ? 71 : 40
const PR_SET_NO_NEW_PRIVS = 38
const PR_SET_SECCOMP = 22
const SECCOMP_MODE_FILTER = 2n

const rules = [
  { code: 0x20, ifTrue: 0, ifFalse: 0, value: 0 }, // Load the number of the call.
  { code: 0x15, ifTrue: 0, ifFalse: 1, value: SENDFILE },
  { code: 0x06, ifTrue: 0, ifFalse: 0, value: 0x0005_0001 }, // Fail with EPERM.
  { code: 0x06, ifTrue: 0, ifFalse: 0, value: 0x7fff_0000 }, // Allow.
]
const filters = BigUint64Array.from(rules, ({ code, ifTrue, ifFalse, value }) => {
  return BigInt(code | (ifTrue << 16) | (ifFalse << 24)) | (BigInt(value) << 32n)
})
const program = BigUint64Array.of(BigInt(rules.length), addressOf(filters))
const { prctl } = cFunctions({
  prctl: { return: 'i32', arguments: ['i32', 'u64', 'pointer', 'u64', 'u64'] },
})!

prctl(PR_SET_NO_NEW_PRIVS, 1n, null, 0n, 0n)
const status = prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, program, 0n, 0n)
if (status !== 0) throw new Error('this process cannot restrict itself')
process.stdout.write(`can send: ${systemCalls() !== undefined}`)

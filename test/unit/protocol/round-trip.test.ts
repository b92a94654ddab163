import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ProtocolError, Writer } from '#protocol'
import { codecOf } from '../../golden/every-codec.ts'
import { arbitraryMessage } from './arbitrary-message.ts'
import { messages, versionsOf } from './definitions-on-disk.ts'

const cases = messages.flatMap((message) =>
  versionsOf(message).map((version) => ({ name: message.name, version, message })),
)

function written(name: string, value: unknown, version: number): Buffer {
  const writer = new Writer()
  codecOf(name).write(writer, value, version)
  return Buffer.concat(writer.finish())
}

/** The bytes somewhere inside a bigger buffer, as in the scratch buffer that all sockets share. */
function embedded(bytes: Buffer): { scratch: Buffer; start: number; end: number } {
  const scratch = Buffer.concat([Buffer.alloc(5, 0xff), bytes, Buffer.alloc(64, 0x01)])
  return { scratch, start: 5, end: 5 + bytes.length }
}

describe.each(cases)('$name v$version', ({ name, version, message }) => {
  const { read } = codecOf(name)

  it('reads what it has written, at any position', async () => {
    await fc.assert(
      fc.property(arbitraryMessage(message, version), (value) => {
        const { scratch, start, end } = embedded(written(name, value, version))
        const expected = message.role === 'header' ? { ...value, bodyStart: end } : value
        expect(read(scratch, start, end, version)).toEqual(expected)
      }),
      { numRuns: 20 },
    )
  })

  it('refuses every truncated message, and reads nothing after its end', async () => {
    await fc.assert(
      fc.property(arbitraryMessage(message, version), fc.nat(), (value, cut) => {
        const bytes = written(name, value, version)
        if (bytes.length === 0) return true
        const { scratch, start } = embedded(bytes)
        const early = start + (cut % bytes.length)
        return isRefused(() => read(scratch, start, early, version))
      }),
      { numRuns: 20 },
    )
  })

  it('decodes damaged bytes or throws a ProtocolError', async () => {
    const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 })
    await fc.assert(
      fc.property(arbitraryMessage(message, version), damage, (value, changes) => {
        const bytes = written(name, value, version)
        for (const [at, byte] of changes) if (bytes.length > 0) bytes[at % bytes.length] = byte
        isRefused(() => read(bytes, 0, bytes.length, version))
      }),
      { numRuns: 20 },
    )
  })

  it('decodes random bytes or throws a ProtocolError', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (noise) => {
        isRefused(() => read(Buffer.from(noise), 0, noise.length, version))
      }),
      { numRuns: 20 },
    )
  })
})

/** With a `ProtocolError`; any other fails the test. */
function isRefused(read: () => unknown): boolean {
  try {
    read()
    return false
  } catch (error) {
    if (error instanceof ProtocolError) return true
    throw error
  }
}

describe.each(messages.map((message) => ({ name: message.name, message })))('$name', (of) => {
  const { name, message } = of
  const { first, last } = message.validVersions

  it.each([first - 1, last + 1])('has no version %i', (version) => {
    expect(() => codecOf(name).read(Buffer.alloc(100), 0, 100, version)).toThrow(ProtocolError)
    expect(() => codecOf(name).write(new Writer(), {}, version)).toThrow(RangeError)
  })
})

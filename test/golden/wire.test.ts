import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import {
  ApiKey,
  type ApiName,
  readRequestHeader,
  readResponseHeader,
  serverCodecs,
  Writer,
  writeRequestHeader,
  writeResponseHeader,
} from '#protocol'
import { apis } from '../../src/broker/api/table.ts'
import { apiNames, codecOf } from './every-codec.ts'

/** A sample stored by compat-tests/capture: frames without their length prefix. */
interface Sample {
  readonly version: number
  readonly client: string
  readonly broker: string
  readonly request: string
  readonly response: string
}

const folder = fileURLToPath(new URL('wire', import.meta.url))

function samplesOf(name: ApiName): Sample[] {
  const path = join(folder, `${name}.json`)
  // The capture program writes this format; a deviation fails in the tests below.
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as Sample[]) : []
}

function isFlexible(name: ApiName, version: number): boolean {
  return version >= serverCodecs.get(ApiKey[name])!.flexibleSince
}

function bytesOf(writer: Writer): string {
  return Buffer.concat(writer.finish()).toString('hex')
}

describe.each(apiNames)('%s as written by real clients and a real broker', (name) => {
  const samples = samplesOf(name)

  it('has samples of every supported version', () => {
    const row = apis[name]
    expect(row, 'an API with a definition is an API we serve').toBeDefined()
    const [lowest, highest] = row!.versions
    const wanted = Array.from({ length: highest - lowest + 1 }, (_, index) => lowest + index)
    const seen = new Set(samples.map((sample) => sample.version))
    expect(wanted.filter((version) => !seen.has(version))).toEqual([])
  })

  it.each(samples)('request v$version of $client', (sample) => {
    const bytes = Buffer.from(sample.request, 'hex')
    const headerVersion = isFlexible(name, sample.version) ? 2 : 1
    const header = readRequestHeader(bytes, 0, bytes.length, headerVersion)
    expect(header).toMatchObject({ requestApiKey: ApiKey[name], requestApiVersion: sample.version })
    const { read, write } = codecOf(`${name}Request`)
    const request = read(bytes, header.bodyStart, bytes.length, sample.version)
    const writer = new Writer()
    writeRequestHeader(writer, header, headerVersion)
    write(writer, request, sample.version)
    expect(bytesOf(writer)).toBe(sample.request)
  })

  it.each(samples)('response v$version of $broker to $client', (sample) => {
    const bytes = Buffer.from(sample.response, 'hex')
    // The response header of ApiVersions never has tagged fields, because old clients could not
    // read them (KIP-511).
    const headerVersion = isFlexible(name, sample.version) && name !== 'ApiVersions' ? 1 : 0
    const header = readResponseHeader(bytes, 0, bytes.length, headerVersion)
    const { read, write } = codecOf(`${name}Response`)
    const response = read(bytes, header.bodyStart, bytes.length, sample.version)
    const writer = new Writer()
    writeResponseHeader(writer, header, headerVersion)
    write(writer, response, sample.version)
    expect(bytesOf(writer)).toBe(sample.response)
  })
})

describe('the folder of samples', () => {
  it('contains only known APIs', () => {
    const names = readdirSync(folder).map((file) => file.replace(/\.json$/, ''))
    expect(names.filter((name) => !(name in ApiKey))).toEqual([])
  })
})

import { describe, expect, it } from 'vitest'
import { ApiKey } from '#protocol'
import { authorizations } from '../../../../src/broker/api/authorization/table.ts'

/**
 * A new API must define who may use it. APIs that are open to everyone must also be listed here.
 */
describe('the authorization of the APIs', () => {
  const entries = Object.entries(authorizations)
  const of = (kind: string) =>
    entries.filter(([, authorization]) => authorization === kind).map(([name]) => name)

  it('exist for every API', () => {
    expect(entries.map(([name]) => name).sort()).toEqual(Object.keys(ApiKey).sort())
  })

  it("are open before authentication, and for a client's own metrics", () => {
    const telemetry = ['GetTelemetrySubscriptions', 'PushTelemetry']
    const unknown = ['SaslHandshake', 'ApiVersions', 'SaslAuthenticate']
    expect(of('open')).toEqual([...unknown, ...telemetry])
  })

  it('are inside the handler if authorization depends on a session or token', () => {
    const tokens = ['Create', 'Renew', 'Expire', 'Describe'].map((word) => `${word}DelegationToken`)
    expect(of('inside')).toEqual(['Fetch', ...tokens, 'ShareFetch'])
  })
})

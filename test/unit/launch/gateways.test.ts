import { describe, expect, it } from 'vitest'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { clientFacts, shownVariables } from '../../../src/launch/client-facts.ts'
import { brokerVariables } from '../../../src/launch/variables.ts'

describe('the variables for clients', () => {
  const urls = { kinesis: 'http://a:1', pubsub: 'http://b:2', eventhubs: 'sb://c:3' }
  const variables = (inherited: Record<string, string>) =>
    brokerVariables('d:4', urls, { project: 'shop' }, inherited)

  it('have all that an SDK needs for its first call', () => {
    expect(variables({ AWS_REGION: '' })).toMatchObject({
      AWS_ENDPOINT_URL_KINESIS: 'http://a:1',
      AWS_REGION: 'us-east-1',
      AWS_ACCESS_KEY_ID: 'test',
      AWS_SECRET_ACCESS_KEY: 'test',
      PUBSUB_EMULATOR_HOST: 'b:2',
      GOOGLE_CLOUD_PROJECT: 'shop',
      EVENTHUB_BOOTSTRAP_SERVERS: 'c:3',
    })
  })

  it('replace addresses of the environment, but not its login, region or project', () => {
    const own = { AWS_ACCESS_KEY_ID: 'a', AWS_REGION: 'eu-west-1', GOOGLE_CLOUD_PROJECT: 'mine' }
    const all = { ...own, ...variables({ ...own, PUBSUB_EMULATOR_HOST: 'other:1' }) }
    expect(all).toMatchObject({
      ...own,
      AWS_DEFAULT_REGION: 'eu-west-1',
      PUBSUB_PROJECT_ID: 'mine',
      PUBSUB_EMULATOR_HOST: 'b:2',
    })
    expect(all).not.toHaveProperty('AWS_SECRET_ACCESS_KEY')
    const withProfile = Object.keys(variables({ AWS_PROFILE: 'work' }))
    expect(withProfile.filter((name) => name.startsWith('AWS_'))).toEqual([
      'AWS_ENDPOINT_URL_KINESIS',
    ])
  })

  it('have the first user, whose password is not shown in the log', () => {
    const config = BrokerConfig.of({
      listeners: 'SASL_PLAINTEXT://:9092',
      'ottla.sasl.users': 'ann:secret,bob:other',
    })
    expect(brokerVariables('d:4', urls, clientFacts(config), {})).toMatchObject({
      AWS_ACCESS_KEY_ID: 'ann',
      AWS_SECRET_ACCESS_KEY: 'secret',
      EVENTHUB_CONNECTION_STRING: expect.stringContaining('KeyName=ann;SharedAccessKey=secret;'),
    })
    const shown = JSON.stringify(shownVariables(urls, config))
    expect(shown).toContain('SharedAccessKey=PASSWORD')
    expect(shown).not.toContain('secret')
  })
})

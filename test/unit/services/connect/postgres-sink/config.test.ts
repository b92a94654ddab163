import { describe, expect, it } from 'vitest'
import type { Config } from '../../../../../src/services/connect/plugins/definition.ts'
import { postgresSink } from '../../../../../src/services/connect/postgres/sink/definition.ts'
import { loginOf } from '../../../../../src/services/connect/postgres/sink/jdbc-url.ts'
import { partsOf } from '../../../../../src/services/connect/postgres/sink/names.ts'
import { validate } from '../../../../../src/services/connect/validation/validate.ts'

const BASE = {
  name: 'copy',
  'connector.class': 'JdbcSinkConnector',
  topics: 't',
  'connection.url': 'jdbc:postgresql://db/shop',
  'connection.username': 'loader',
}
const login = (url: string) => loginOf({ ...BASE, 'connection.url': url }, 'connection.username')
const problemsOf = (config: Config) =>
  validate({ ...BASE, ...config }).problems.map(({ key, message }) => `${key}: ${message}`)

describe('the config of the Postgres sink', () => {
  it("reads a URL as Java's driver does", () => {
    const query = 'user=a%40b&password=x+y%26&ssl=true&currentSchema=s&options=-c%20role=r'
    expect(login(`jdbc:postgresql://[::1]:6000/my%20db?${query}`)).toMatchObject({
      server: { host: '::1', port: 6000, database: 'my db', user: 'a@b', password: 'x y&' },
      settings: { search_path: 's', role: 'r' },
    })
    expect(login('jdbc:postgresql://db/?ssl').server).toMatchObject({
      port: 5432,
      database: 'loader',
      sslMode: 'verify-full',
    })
    expect(login('postgres://u:p%2F@db/d').server).toMatchObject({ user: 'u', password: 'p/' })
    expect(login('jdbc:postgresql://db/d?channelBinding=require').server).toMatchObject({
      channelBinding: 'require',
      sslMode: 'require',
    })
  })

  it('obeys each parameter and key that an outage can show, or warns of it', () => {
    const warningsOf = (query: string, more: Config = {}) => {
      const config = { ...BASE, 'connection.url': `jdbc:postgresql://db/d?${query}`, ...more }
      return validate(config, { resolved: config }).settings?.warnings.map((it) => it.split(' ')[0])
    }
    const obeyed = 'socketTimeout=3&connectTimeout=0&loginTimeout=9&targetServerType=primary'
    expect(login(`jdbc:postgresql://db/d?${obeyed}`).server.timeouts).toEqual({
      socket: 3,
      login: 9,
    })
    expect(warningsOf(`${obeyed}&tcpKeepAlive=true`, { 'connection.pool.max_size': '1' })).toEqual(
      [],
    )
    const others = ['socketTimeout=3s', 'tcpKeepAlive=false', 'targetServerType=secondary']
    const keys = { 'flush.max.retries': '1', 'consumer.override.reconnect.backoff.ms': '1' }
    expect(warningsOf(others.join('&'), keys)).toEqual([
      ...Object.keys(keys),
      ...others.map((pair) => pair.split('=')[0]),
    ])
  })

  it('names the hosts and the folders that it would open', () => {
    const url = 'jdbc:postgresql://db:6000,[::1]/shop?sslrootcert=/certs/ca.pem'
    expect(postgresSink.locations({ ...BASE, 'connection.url': url })).toEqual([
      { key: 'connection.url', host: 'db', port: 6000 },
      { key: 'connection.url', host: '::1', port: 5432 },
      { key: 'connection.url', folder: '/certs' },
    ])
  })

  it.each([
    ['jdbc:mysql://db/shop?password=secret', /is for mysql, but Ottla writes to PostgreSQL only/],
    ['jdbc:oracle:thin:a/secret@db', /is for oracle/],
    ['jdbc:postgresql://a:1,,b:2/shop?password=secret', /hosts as in \/\/a:5432,b:5432/],
    ['postgres://loader:secret/shop', /must look like/],
    [`jdbc:postgresql://${'a,'.repeat(16)}a/shop`, /up to 16/],
    ['postgres://db/shop?channel_binding=on', /one of disable, prefer, require/],
    ['postgres://db/shop?channel_binding=require&sslmode=disable', /set sslmode=require/],
    ['jdbc:postgresql://db/shop?socketFactory=secret', /socketFactory .* not supported/],
    ['jdbc:postgresql://db/shop?password=a&secret', /after the password/],
    ['jdbc:postgresql://db/shop?sslpassword=a&secret', /after the password/],
    ['jdbc:postgresql://db/shop?password=secret%', /%25/],
    ['jdbc:postgresql://db/shop?options=-c%20TimeZone=CET', /for these alone/],
    ['jdbc:postgresql://db/shop?sslmode=on', /one of disable/],
  ])('refuses %s, and keeps its secret', (url, message) => {
    const problems = problemsOf({ 'connection.url': url })
    expect(problems).toEqual([expect.stringMatching(message)])
    expect(problems.join()).not.toContain('secret')
  })

  it.each([
    [{ 'insert.mode': 'upsert' }, /^primary.key.mode: .* needs a key/],
    [{ 'delete.enabled': 'true' }, /^delete.enabled: .*record_key/],
    [{ 'primary.key.mode': 'kafka', 'primary.key.fields': 'a' }, /three columns/],
    [{ 'collection.name.format': `\${table}` }, /knows only/],
    [{ 'table.name.format': 'a..b' }, /^table.name.format: .* schema.table/],
    [{ 'auto.create': 'true' }, /set schema.evolution=basic/],
    [{ 'use.time.zone': 'Europe/Nowhere' }, /^use.time.zone: .* must be a time zone/],
    [{ 'pk.mode': 'record_key' }, /set primary.key.mode/],
    [{ 'connection.username': '' }, /Set connection.username/],
  ])('says what is wrong with %j', (config, message) => {
    expect(problemsOf(config)).toEqual([expect.stringMatching(message)])
  })

  it("accepts Confluent's keys beside Debezium's that do the same", () => {
    const own = { 'schema.evolution': 'basic', 'primary.key.mode': 'record_key' }
    expect(
      problemsOf({ 'auto.create': 'true', 'pk.mode': 'record_key', 'pk.fields': 'id', ...own }),
    ).toEqual([])
  })

  it('splits the format of names at dots outside of quotes and placeholders', () => {
    expect(partsOf(`"My.""s".x_\${source.table}`, 'key')).toEqual([
      { text: 'My."s', isQuoted: true },
      { text: `x_\${source.table}`, isQuoted: false },
    ])
  })
})

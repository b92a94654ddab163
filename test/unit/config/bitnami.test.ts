import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { loadConfig } from '../../../src/cli/load-config.ts'
import { parseServe } from '../../../src/cli/parse-serve.ts'
import { strayListenerKeys } from '../../../src/config/listeners.ts'
import { configuredJaas } from '../../../src/security/sasl/configured-jaas.ts'
import { selfSigned } from '../../../src/security/self-signed.ts'
import { OttlaProcess } from '../cli/process.ts'
import { tool } from '../cli/tools/tool-run.ts'

const SASL = {
  KAFKA_CFG_LISTENERS: 'CLIENT://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
  KAFKA_CFG_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
  KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: 'CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
  KAFKA_CLIENT_USERS: 'app',
  KAFKA_CLIENT_PASSWORDS: 'a',
}

function load(variables: Record<string, string>, files: Record<string, string> = {}) {
  return loadConfig(parseServe([]), variables, (path) => {
    const text = files[path]
    if (text === undefined) throw new Error(`no file ${path}`)
    return text
  })
}

function loginOn(listener: string, { config }: ReturnType<typeof load>) {
  const [entry] = configuredJaas({ config, listener, readFile: () => Buffer.alloc(0) }, 'PLAIN')
  return Object.fromEntries(entry?.options ?? [])
}

describe("Bitnami's variables", () => {
  it('give nodes their logins, and keep clients from the controllers', () => {
    const loaded = load(
      {
        ...SASL,
        KAFKA_INTER_BROKER_USER: 'peer',
        KAFKA_INTER_BROKER_PASSWORD: 'p"\\',
        KAFKA_CONTROLLER_PASSWORD_FILE: '/secret',
      },
      { '/secret': 'c\n' },
    )
    expect(loginOn('CLIENT', loaded)).toEqual({ username: 'peer', password: 'p"\\' })
    expect(loginOn('CONTROLLER', loaded)).toEqual({ username: 'controller_user', password: 'c' })
    expect(loaded.config.getFor('CONTROLLER', 'ottla.sasl.users')).toBe('controller_user:c')
    expect(loaded.config.getFor('CLIENT', 'ottla.sasl.users')).toMatch(/^app:a,peer:/)
    expect([loaded.unused.withoutEffect, loaded.config.notices.unknown]).toEqual([[], []])
  })

  it('have no default password, and yield to JAAS settings', () => {
    expect(loginOn('CLIENT', load(SASL))).toEqual({ username: 'app', password: 'a' })
    const KAFKA_CFG_SASL_JAAS_CONFIG = 'M required username=own password=o;'
    expect(loginOn('CLIENT', load({ ...SASL, KAFKA_CFG_SASL_JAAS_CONFIG }))).toEqual({
      username: 'own',
      password: 'o',
    })
    const path = '/opt/bitnami/kafka/config/kafka_jaas.conf'
    expect(load(SASL, { [path]: '' }).config.get('ottla.sasl.jaas.file')).toBe(path)
  })

  it('find the stores, and ask clients without SASL for certificates', () => {
    const certs = '/bitnami/kafka/config/certs'
    const { config } = load(
      {
        KAFKA_CFG_LISTENERS: 'SSL://:1,SASL_SSL://:2,OPEN://:3',
        KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: 'OPEN:SSL',
        KAFKA_CERTIFICATE_PASSWORD: 'x',
        KAFKA_TLS_OPEN_CLIENT_AUTH: 'requested',
      },
      { [`${certs}/kafka.keystore.jks`]: '', [`${certs}/kafka.truststore.jks`]: '' },
    )
    const asked = ['SSL', 'SASL_SSL', 'OPEN'].map((name) => config.getFor(name, 'ssl.client.auth'))
    expect(asked).toEqual(['required', 'none', 'requested'])
    expect(config.get('ssl.truststore.location')).toBe(`${certs}/kafka.truststore.jks`)
    expect(config.get('ssl.keystore.password')).toBe('x')
  })

  it('start a broker with SASL and PEM files, which names what it ignores', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-bitnami-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const { privateKey, certificate } = selfSigned(['127.0.0.1'], Date.now())
    const pem = join(folder, 'certs/kafka.keystore.pem')
    mkdirSync(join(folder, 'certs'))
    writeFileSync(pem, certificate)
    writeFileSync(join(folder, 'certs/kafka.keystore.key'), privateKey)
    const broker = new OttlaProcess(['serve', '--memory', '--topic', 'seen'], folder, {
      ...SASL,
      KAFKA_CFG_LISTENERS: 'SASL_SSL://127.0.0.1:0',
      KAFKA_MOUNTED_CONF_DIR: folder,
      KAFKA_TLS_TYPE: 'PEM',
      KAFKA_CLIENT_LISTENER_NAME: 'SASL_SSL',
    })
    onTestFinished(() => {
      broker.process.kill('SIGKILL')
    })
    const [address = ''] = (await broker.ready()).addresses
    const login = ['security.protocol=SASL_SSL', 'sasl.username=app', 'sasl.password=a']
    const options = [...login, `ssl.ca.location=${pem}`].flatMap((each) => ['-X', each])
    expect((await tool(['topic', 'list', '-b', address, ...options])).stdout).toContain('seen')
    expect(broker.stdout).toMatch(/\["KAFKA_CLIENT_LISTENER_NAME"\].*have no effect/)
  })
})

it('keys for a listener that does not exist are found', () => {
  const { config } = load({
    KAFKA_LISTENERS: 'MY_TLS://:1',
    KAFKA_LISTENER_NAME_MY_TLS_SSL_CLIENT_AUTH: 'required',
    KAFKA_LISTENER_NAME_MY__TLS_PLAIN_SASL_JAAS_CONFIG: 'M required;',
  })
  expect(strayListenerKeys(config)).toEqual(['listener.name.my.tls.ssl.client.auth'])
})

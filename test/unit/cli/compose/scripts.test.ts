// What the suite compose-scripts cannot ask the real bash: limits, files, and several services.
import { describe, expect, it } from 'vitest'
import { Operation, Permission } from '../../../../src/security/acls/acl.ts'
import { kafka, planned } from './planned.ts'

const CREATE = 'kafka-topics --create --topic'
const GUARDED = 'environment: [KAFKA_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer]'

/** Plans a broker with these lines, and a service that runs /app/s/setup.sh. */
async function withScript(script: string, files = {}, ...lines: readonly string[]) {
  const init = '  init: {image: apache/kafka, volumes: [./s:/s], command: /s/setup.sh}'
  const all = { '/app/s/setup.sh': script, ...files }
  const plan = await planned(kafka(...lines) + init, { files: all })
  return { ...plan, names: plan.topics.map(({ name }) => name) }
}

describe('a script', () => {
  it('reads only what its service mounts', async () => {
    const files = { '/app/s/name': 'a', '/app/secret': 'b' }
    const reading = (path: string) => withScript(`${CREATE} %(cat ${path})`, files)
    expect((await reading('/s/name')).names).toEqual(['a'])
    await expect(reading('/s/../secret')).rejects.toThrow('only a container knows the file /secret')
    await expect(reading('/app/secret')).rejects.toThrow('knows the file /app/secret')
  })

  it('may have the line ends of Windows, and the paths of an image', async () => {
    const script = `#!/bin/sh\r\ncd /opt/kafka/bin\r\n./kafka-topics.sh --create \\\r\n --topic a\r\n`
    const { names, notes } = await withScript(script)
    expect(names).toEqual(['a'])
    expect(notes).not.toContain('warning')
  })

  it.each([
    ['sh /s/setup.sh', 'depth'],
    ['x=a; while true; do x=%x%x; done', 'size'],
    ['f() { f; }; f', 'depth'],
  ])('is stopped at a limit: %s', async (line, limit) => {
    await expect(withScript(`${CREATE} a --if-not-exists\n${line}`)).rejects.toThrow(
      `line 2: init: the script was stopped here, at the limit of ${limit}`,
    )
  })

  it('fails the start for a line outside the grammar only if a topic depends on it', async () => {
    const script = `name=%(grep -oP '(?<=a)b' <<< ab)\necho %name\n${CREATE} a`
    expect((await withScript(script)).names).toEqual(['a'])
    await expect(withScript(`${script}%name`)).rejects.toThrow(
      '/app/s/setup.sh line 1: init: this use of grep is outside the grammar that Ottla follows, ' +
        'and /app/s/setup.sh line 3 depends on it. To start without what init sets up, add --skip-setup init',
    )
  })

  it('may print what is unknown through xargs', async () => {
    const listed = `${CREATE} a\nkafka-acls --list | sort | xargs`
    expect((await withScript(`${listed} -I {} echo "rules: {}"`)).names).toEqual(['a'])
    await expect(withScript(`${listed} -n 1 ${CREATE}`)).rejects.toThrow('--skip-setup')
  })

  it('is left out by --skip-setup, also that of a broker', async () => {
    const text = `${kafka(`command: [sh, -c, '${CREATE} %%(date); /etc/kafka/docker/run']`)}
  seed: {image: edenhill/kcat, command: -b kafka -t a -P /records}
  topics: {image: apache/kafka, command: ${CREATE} a}`
    const skipping = (...skippedSetups: string[]) => planned(text, { skippedSetups })
    await expect(skipping()).rejects.toThrow('--skip-setup kafka')
    await expect(skipping('kafka')).rejects.toThrow('seed: kcat is not run')
    await expect(skipping('sede')).rejects.toThrow('--skip-setup sede: there is no such service')
    const { ids, topics, notes } = await skipping('kafka', 'seed')
    expect([ids, topics]).toMatchObject([[[1]], [{ name: 'a' }]])
    expect(notes).toContain('services whose setup is skipped: kafka, seed')
  })

  it('of an application, or of a health check, needs no following', async () => {
    const probe = 'echo a | kafka-console-producer --topic a; shopt -s extglob'
    const text = `${kafka('volumes: [.:/s]', 'healthcheck: {test: /s/probe.sh}')}
  app: {image: node, command: [sh, -c, 'select a in b; do node %%a; done']}
  kafka-topics: {image: landoop/kafka-topics-ui}
  db-init: {image: postgres, command: psql}`
    expect((await planned(text, { files: { '/app/probe.sh': probe } })).topics).toEqual([])
  })

  it('that is inside the image of a service for topics fails the start', async () => {
    await expect(planned(`${kafka()}  kafka-init: {image: shop/tools}`)).rejects.toThrow(
      'line 4: kafka-init: its command is inside its image',
    )
  })

  it("is run by Bitnami's image from its folder", async () => {
    const text = kafka('image: bitnami/kafka', 'volumes: [./s:/docker-entrypoint-initdb.d]')
    const { topics } = await planned(text, { files: { '/app/s/a.sh': `(${CREATE} a) &` } })
    expect(topics).toMatchObject([{ name: 'a' }])
  })

  it('reads what the Dockerfile copies into a folder', async () => {
    const files = {
      '/app/Dockerfile': 'FROM alpine\nCOPY setup.sh /s/\nCOPY name /s/',
      '/app/setup.sh': `${CREATE} %(cat name)`,
      '/app/name': 'a',
    }
    const init = '  init: {build: ., working_dir: /s, command: sh setup.sh}'
    expect((await planned(kafka() + init, { files })).topics).toMatchObject([{ name: 'a' }])
  })

  it('may keep its container alive', { tags: 'system' }, async () => {
    const { notes } = await withScript(`${CREATE} a\nwhile true; do sleep 60; done`)
    expect(notes).not.toContain('warning')
  })

  it('goes on after a wait, but not after a loop that cannot end', async () => {
    const wait = 'until kafka-topics --list | grep -q other; do sleep 1; done'
    expect((await withScript(`${wait}\n${CREATE} a`)).names).toEqual(['a'])
    for (const loop of ['while true', `${CREATE} b; until ${CREATE} b`]) {
      await expect(withScript(`${loop}; do sleep 5; done\n${CREATE} a`)).rejects.toThrow(
        'line 1: init: this loop does not end',
      )
    }
  })

  it('sees the topics of the broker, and of the services that it depends on', async () => {
    const { topics, notes } = await planned(`services:
  kafka: {image: ottla, environment: [KAFKA_CREATE_TOPICS=a:2:1]}
  second:
    image: apache/kafka
    depends_on: [first]
    command: [sh, -c, 'for t in %%(kafka-topics --list); do ${CREATE} %%t.dlq; done']
  first: {image: redpandadata/redpanda, command: topic create b}`)
    expect(topics.map(({ name }) => name)).toEqual(['a', 'b', 'a.dlq', 'b.dlq'])
    expect(notes).toContain(
      'from kafka: a (2 partitions)\ntopics from first: b\ntopics from second',
    )
  })

  it('does not lose its broker through something unknown', async () => {
    const starting = (script: string) => planned(kafka(`command: [sh, -c, '${script}']`))
    expect((await starting('if [ -f /in/image ]; then /etc/kafka/docker/run; fi')).ids).toEqual([
      [1],
    ])
    const { ids, notes } = await starting('select a in b; do /etc/kafka/docker/run; done')
    expect(ids).toEqual([[1]])
    expect(notes).toContain('kafka lacks the settings of its script: this syntax is outside')
  })
})

describe('ACLs and quotas', () => {
  const ACLS = `kafka-acls --add --allow-principal User:ann --consumer --topic a --group g
kafka-acls --remove --force --group g
rpk security acl create --deny-principal bob --operation write,read --topic b`

  it('are added and removed', async () => {
    const { rules } = await withScript(ACLS, {}, GUARDED)
    const { READ, WRITE, DESCRIBE } = Operation
    expect(rules?.acls.map((it) => [it.principal, it.operation, it.permissionType])).toEqual([
      ...[READ, DESCRIBE].map((operation) => ['User:ann', operation, Permission.ALLOW]),
      ...[WRITE, READ].map((operation) => ['User:bob', operation, Permission.DENY]),
    ])
  })

  it('fail the start where a broker would refuse them', async () => {
    const quotas = `kafka-configs --alter --user-defaults --add-config producer_byte_rate=5
rpk cluster quotas alter --name client-id=c --add consumer_byte_rate=6`
    expect((await withScript(quotas)).rules?.quotas).toEqual([
      { entity: [{ type: 'user', name: null }], key: 'producer_byte_rate', value: 5 },
      { entity: [{ type: 'client-id', name: 'c' }], key: 'consumer_byte_rate', value: 6 },
    ])
    await expect(withScript(ACLS)).rejects.toThrow('line 1: init: a broker has no authorizer')
    await expect(withScript(quotas.replace('=5', '=-1'))).rejects.toThrow(
      'line 1: init: kafka-configs --alter would fail',
    )
  })
})

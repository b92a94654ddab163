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
    const script = ['/s/name', '/s/../secret', '/app/secret']
      .map((path) => `${CREATE} %(cat ${path})`)
      .join('\n')
    const { names, notes } = await withScript(script, { '/app/s/name': 'a', '/app/secret': 'b' })
    expect(names).toEqual(['a'])
    expect(notes).toMatch(/setup.sh line 2: a command .*\n.*setup.sh line 3: a command/)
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
    ['f() { f; }; f', 'size'],
  ])('is stopped at a limit: %s', async (line, limit) => {
    const { names, notes } = await withScript(`${CREATE} a --if-not-exists\n${line}`)
    expect(names).toEqual(['a'])
    expect(notes).toContain(`line 2: init: the script was stopped here, at the limit of ${limit}`)
  })

  it.each([
    ["grep -oP '(?<=a)b' 2>/dev/null <<< ab", 'grep fails here'],
    ["awk -F. '{ print %1 }' <<< a.b", 'this use of awk is imitated only in part'],
    ['echo %((size * size))', 'this arithmetic may need more bits'],
  ])('gets a warning for %s', async (call, cause) => {
    const script = `size=%((4 << 30))\nname=%(${call})\n${CREATE} a%size`
    const { names, notes } = await withScript(script)
    expect(names).toEqual(['a4294967296'])
    expect(notes.match(/line \d: init: .*/g)).toEqual([
      expect.stringContaining(`2: init: ${cause}`),
    ])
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

  it('that only watches something is left after two rounds', async () => {
    const script = 'while true; do echo >> /rounds; sleep 5; done; sh /s/later.sh'
    const files = { '/app/s/later.sh': `${CREATE} a%(wc -l < /rounds)` }
    const { names, notes } = await withScript(script, files)
    expect(names).toEqual(['a2'])
    expect(notes).toContain('line 1: init: this loop waits for something unknown')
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

  it('does not lose its broker through a wrong guess', async () => {
    const script = 'if [ -f /in/image ]; then /etc/kafka/docker/run; fi'
    const { ids, notes } = await planned(kafka(`command: [sh, -c, '${script}']`))
    expect(ids).toEqual([[1]])
    expect(notes).toContain('kafka: this depends on the file /in/image')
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

  it('are left out where a broker would refuse them', async () => {
    const { rules, notes } = await withScript(`${ACLS}
kafka-configs --alter --user-defaults --add-config producer_byte_rate=5
rpk cluster quotas alter --name client-id=c --add consumer_byte_rate=6
kafka-configs --alter --user ann --add-config producer_byte_rate=-1`)
    expect(rules).toEqual({
      acls: [],
      quotas: [
        { entity: [{ type: 'user', name: null }], key: 'producer_byte_rate', value: 5 },
        { entity: [{ type: 'client-id', name: 'c' }], key: 'consumer_byte_rate', value: 6 },
      ],
    })
    expect(notes).toContain('line 1: the ACLs are left out, since a broker has no authorizer')
    expect(notes).toContain('line 6: a command of init is left out, since it would fail')
  })
})

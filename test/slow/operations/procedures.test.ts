// Follows the procedures of docs/operating that neither test/operator nor the test of backup.md has.
import { randomBytes } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { freePort } from '../../../compat-tests/servers/readiness.ts'
import { DAY_MS } from '../../../src/config/keys/row.ts'
import { commandOf } from '../../operator/guides.ts'
import { BUCKET, type Content, filled, Reader, TIERED, withAnyConfigs } from './reader.ts'

const SEGMENT = `${'0'.repeat(20)}.log`
const OLD_NOTE = JSON.stringify({ value: 'an old note', timestamp: Date.now() - 2 * DAY_MS })
const TWO_DISKS = 'serve --set log.dirs=first,second'

/** Overwrites the first `text` in a file with another. */
function damage({ directory }: Reader, file: string, text: string, other: string): void {
  const bytes = readFileSync(join(directory, file))
  bytes.write(other, bytes.indexOf(text))
  writeFileSync(join(directory, file), bytes)
}

/** Moves all partitions of a single broker to `first`, but for those of one topic. */
async function moveToFirst(reader: Reader, onSecond?: string): Promise<void> {
  const described = await reader.type(commandOf('disks', 'ottla kafka-log-dirs'))
  const disks: { logDir: string; partitions: { partition: string }[] }[] = JSON.parse(
    described.slice(described.indexOf('{')),
  ).brokers[0].logDirs
  const partitions = disks
    .flatMap((disk) => disk.partitions)
    .map(({ partition: name }) => {
      const [, topic, index] = /(.*)-(\d+)/.exec(name)!
      const { logDir } = disks[topic === onSecond ? 1 : 0]!
      return { topic, partition: Number(index), replicas: [1], log_dirs: [logDir] }
    })
  writeFileSync(join(reader.directory, 'plan.json'), JSON.stringify({ version: 1, partitions }))
  const command = 'ottla kafka-reassign-partitions --reassignment-json-file plan.json'
  await reader.type(`${command} --execute`)
  await expect.poll(() => reader.type(`${command} --verify`)).not.toContain('in progress')
}

/** Starts three nodes as processes of their own, and fills them. */
async function threeNodes(guide: string) {
  const reader = new Reader(guide)
  const ports: number[] = []
  while (ports.length < 6) ports.push(await freePort())
  const start = (id: number, isBroker = true) => {
    const settings = {
      'node.id': id,
      'process.roles': isBroker ? 'broker,controller' : 'controller',
      listeners: `${isBroker ? `PLAINTEXT://127.0.0.1:${ports[3 + id]},` : ''}CONTROLLER://127.0.0.1:${ports[id]}`,
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': [0, 1, 2].map((each) => `${each}@127.0.0.1:${ports[each]}`),
      'default.replication.factor': 3,
      'min.insync.replicas': 2,
    }
    const words = Object.entries(settings).map(([key, value]) => `--set=${key}=${value}`)
    return reader.start(`serve --data-dir node${id} ${words.join(' ')}`)
  }
  const inSyncAgain = () =>
    expect
      .poll(() => reader.type(commandOf('upgrading', 'ottla kafka-topics')), { timeout: 90_000 })
      .toBe('')
  await Promise.all([0, 1, 2].map((id) => start(id)))
  await reader.fill()
  await inSyncAgain()
  return { reader, ports, start, inSyncAgain, before: await reader.content() }
}

describe('recovery.md', { timeout: 300_000 }, () => {
  it('starts after a crash, and gives up only the damaged records', async () => {
    const { reader, before } = await filled('recovery', 'serve')
    for (const value of ['first', 'second', 'third']) await reader.ask(`produce notes -v ${value}`)
    await reader.stop('SIGKILL')
    await reader.follow('# Recovery')
    await reader.type('ottla serve')
    expect(await reader.content()).toEqual(before)
    await reader.stop()
    damage(reader, `data/notes-0/${SEGMENT}`, 'second', 'broken')
    await reader.follow('Damaged logs')
    await reader.type('ottla serve')
    expect(await reader.ask('consume notes --from start --exit')).toBe('first\nthird\n')
    expect(await reader.content()).toEqual(before)
  })

  it('repairs the metadata of a topic whose records only the bucket has', async () => {
    const { reader, before } = await filled('recovery', `serve ${BUCKET}`, TIERED)
    const file = `data/__cluster_metadata-0/${SEGMENT}`
    await expect.poll(() => reader.type('ls data/orders-0')).not.toContain(SEGMENT)
    await reader.stop()
    damage(reader, file, 'orders', 'nrders')
    await reader.follow('Damaged metadata', 0, 1)
    await reader.type(`ottla serve ${BUCKET}`)
    expect(await reader.content()).toEqual(before)
    await reader.stop()
    damage(reader, file, 'orders', 'broken')
    await expect(reader.follow('Damaged metadata', 0, 1)).rejects.toThrow('LEFT')
    await reader.follow('Damaged metadata', 1, 2)
    await reader.type(`ottla serve ${BUCKET}`)
    await reader.follow('Damaged metadata', 3)
    expect(await reader.content()).toEqual(withAnyConfigs(before))
    await reader.ask('produce orders --partition 0 -v new')
    await reader.tiered('orders', 101)
    expect(await reader.stop()).not.toContain('"level":"error"')
  })

  it('waits for a disk that is not mounted, and goes on without one that is lost', async () => {
    const { reader, before } = await filled('recovery', TWO_DISKS)
    const notes = () => reader.ask('consume notes --from start --exit')
    await reader.ask('produce notes -v old')
    await moveToFirst(reader, 'notes')
    for (const line of ['mv second away', 'rm -r second && mv away second']) {
      await reader.stop()
      await reader.type(line)
      await reader.type(`ottla ${TWO_DISKS}`)
    }
    expect(await notes()).toBe('old\n')
    await reader.stop()
    await reader.type('rm -r second')
    await reader.type(`ottla ${TWO_DISKS}`)
    await reader.type(
      `ottla config set -t notes ${commandOf('recovery', 'unclean.leader.election.enable=')}`,
    )
    await reader.ask('produce notes -v new')
    expect(await notes()).toBe('new\n')
    expect(await reader.content()).toEqual(before)
  })

  it('elects a leader after the last in-sync replica has lost its disk', async () => {
    const { reader, start, inSyncAgain, before } = await threeNodes('recovery')
    await reader.type(
      'ottla kafka-topics --create --topic notes --replica-assignment 1:0 --config min.insync.replicas=1',
    )
    await reader.ask('produce notes -v shared')
    // The hour that passes after a typed command may fence a node. None passes after `ask`.
    const described = () => reader.ask('topic describe notes -o json')
    await expect.poll(described, { timeout: 90_000 }).toMatch(/"inSync": ?"\d, ?\d"/)
    await reader.stop('SIGTERM', 'node0')
    await reader.ask('produce notes -v alone')
    await reader.stop('SIGKILL', 'node1')
    await reader.type('rm -r node1')
    await Promise.all([0, 1].map((id) => start(id)))
    await reader.wait()
    await reader.follow('One node of a cluster')
    await inSyncAgain()
    expect(await reader.ask('consume notes --from start --exit')).toBe('shared\n')
    expect(await reader.content()).toEqual(before)
  })

  it('shows the records that a late node has set aside', async () => {
    const { reader, start, inSyncAgain, before } = await threeNodes('recovery')
    const killAll = () => Promise.all([0, 1, 2].map(() => reader.stop('SIGKILL')))
    await killAll()
    await reader.type('tar -cf old.tar --exclude ".lock.*" node0 node1')
    await Promise.all([0, 1, 2].map((id) => start(id)))
    await inSyncAgain()
    await reader.ask('produce orders --partition 0 -v latest')
    await killAll()
    await reader.type('rm -r node0 node1 && tar -xf old.tar')
    await Promise.all([0, 1].map((id) => start(id)))
    await expect.poll(() => reader.content(), { timeout: 90_000 }).toEqual(before)
    await reader.ask('produce orders --partition 0 -v other')
    const goneOn = await reader.content()
    await start(2)
    await inSyncAgain()
    const dump = commandOf('recovery', 'ottla logs dump').replace('data/', 'node2/')
    expect(await reader.type(dump)).toContain('latest')
    expect(await reader.content()).toEqual(goneOn)
  })

  it('replaces the disks of most controllers', async () => {
    const { reader, ports, start, inSyncAgain, before } = await threeNodes('recovery')
    await Promise.all([1, 2].map((id) => reader.stop('SIGKILL', `node${id}`)))
    // Step 1 leaves a new disk with nothing but its former ids.
    await reader.type(
      'for n in node1 node2; do mv $n lost-$n && mkdir $n && cp lost-$n/meta.properties $n; done',
    )
    await Promise.all([1, 2].map((id) => start(id, false)))
    await reader.wait()
    const election = `${commandOf('recovery', 'ottla kafka-leader-election')} --bootstrap-server 127.0.0.1:${ports[3]}`
    await reader.type(election)
    for (const id of [1, 2]) {
      await reader.stop('SIGTERM', `node${id}`)
      await reader.type(`rm -r node${id}`)
      await start(id)
      const [, directoryId] = /directory.id=(.*)/.exec(
        await reader.type(`cat node${id}/meta.properties`),
      )!
      await expect
        .poll(() => reader.type('ottla kafka-metadata-quorum describe --status | grep Voters'))
        .toContain(directoryId)
    }
    await inSyncAgain()
    expect(await reader.content()).toEqual(before)
  })
})

describe('disks.md', () => {
  it('removes a disk, and frees space', async () => {
    const { reader, before } = await filled('disks', TWO_DISKS)
    await reader.type(
      commandOf('disks', 'ottla kafka-configs').replace('/disks/2', '"$(pwd -P)/second"'),
    )
    await moveToFirst(reader)
    await reader.restart('--set log.dirs=first')
    expect(await reader.content()).toEqual(before)
    await reader.ask('produce orders -v new')
    await reader.type(`${commandOf('disks', 'ottla topic trim')} orders --before 7d`)
    expect(await reader.ask('consume orders --from start --exit')).toBe('new\n')
  })
})

describe('cluster.md', { timeout: 300_000 }, () => {
  it('adds chosen replicas, and moves a controller', async () => {
    const { reader, ports, start, inSyncAgain, before } = await threeNodes('cluster')
    await reader.ask('topic create events -r 1')
    await reader.ask('produce events -v old')
    await reader.follow('Adding replicas')
    await inSyncAgain()
    await reader.stop('SIGTERM', 'node2')
    ports[2] = await freePort()
    await start(2)
    for (const id of [0, 1]) {
      await inSyncAgain()
      await reader.stop('SIGTERM', `node${id}`)
      await reader.wait()
      await start(id)
    }
    await inSyncAgain()
    expect(await reader.ask('consume events --from start --exit')).toBe('old\n')
    expect(await reader.content()).toEqual(before)
  })
})

describe('tiered-storage.md', { timeout: 300_000 }, () => {
  it('gives up the records that the bucket lacks, and no others', async () => {
    const { reader, before } = await filled('tiered-storage', `serve ${BUCKET}`, TIERED)
    await reader.ask(`topic create notes${TIERED}`)
    await reader.ask('produce notes --json', OLD_NOTE)
    await expect.poll(() => reader.type('ls data/notes-0')).not.toContain(SEGMENT)
    await reader.stop()
    await reader.type('rm -r "$(dirname "$(grep -rl "an old note" bucket)")"')
    await reader.type(`ottla serve ${BUCKET}`)
    await reader.ask('produce notes -v new')
    await expect.poll(() => reader.log).toContain('lacks the offsets')
    const partitions = [{ topic: 'notes', partition: 0, offset: 1 }]
    writeFileSync(join(reader.directory, 'lost.json'), JSON.stringify({ version: 1, partitions }))
    await reader.type(
      `${commandOf('tiered-storage', 'ottla kafka-delete-records')} --offset-json-file lost.json`,
    )
    await reader.tiered('notes', 2)
    expect(await reader.ask('consume notes --from start --exit')).toBe('new\n')
    expect(await reader.content()).toEqual(before)
  })

  it('restores the newer backup that a node on an old disk has set aside', async () => {
    const { reader } = await filled('backup', `serve ${BUCKET}`, TIERED)
    await reader.stop()
    await reader.follow('A stopped node')
    await reader.type(`ottla serve ${BUCKET}`)
    await reader.ask('acl create --deny other --operation read -t orders')
    await reader.ask('group seek billing -t orders --to 90')
    await reader.ask('schema compatibility orders-value --set NONE')
    const newer = await reader.content()
    await reader.stop()
    await reader.follow('Restoring a node', 0, 1)
    await reader.type(`ottla serve --data-dir unpacked ${BUCKET}`)
    expect(await reader.stop()).toContain('is newer than what this broker has')
    await reader.type(
      'for f in $(find bucket -name "*-stray-*"); do cp $f $(echo $f | sed s/-stray-.*//); done',
    )
    await reader.follow('Restoring from the bucket')
    expect(await reader.content()).toEqual(newer)
  })

  it('takes back a damaged object, and loses only the topic whose objects are deleted', async () => {
    const { reader, before } = await filled('backup', `serve ${BUCKET}`, TIERED)
    await expect.poll(() => reader.type('ls data/orders-?')).not.toContain(SEGMENT)
    const object = `bucket/${reader.objects().find((name) => name.endsWith('.log'))}`
    await reader.stop()
    await reader.follow('A stopped node')
    await reader.type(`ottla serve ${BUCKET}`)
    await reader.ask(`topic create notes${TIERED}`)
    await reader.ask('produce notes --json', OLD_NOTE)
    await reader.tiered('notes', 1)
    await reader.stop()

    await reader.type(`cp ${object} version && echo > ${object}`)
    await reader.follow('Restoring a node', 0, 1)
    await reader.type(`ottla serve --data-dir unpacked ${BUCKET}`)
    // A node heeds the topic once its metadata log is as long as that of the topic's writer.
    await reader.ask('topic create later -p 30')
    const logOfLaterDay = () => reader.wait(DAY_MS / 4).then(() => reader.log)
    await expect.poll(logOfLaterDay, { interval: 1_000 }).toMatch(/not on record/)
    await expect.poll(logOfLaterDay, { interval: 1_000 }).toMatch(/is damaged/)
    const [, prefix] = /"prefix":"(.+?)".*not on record/.exec(reader.log)!
    await reader.type(`cp version ${object} && rm -r bucket/${prefix}`)
    expect(await reader.content()).toEqual(before)
  })

  it('lets a copy that was locked out take over from its original', async () => {
    const { reader, before } = await filled('backup', `serve --data-dir data ${BUCKET}`, TIERED)
    await reader.follow('A running node')
    await reader.follow('Restoring a node', 0, 1)
    const start = `ottla serve --data-dir unpacked ${BUCKET}`
    await reader.start(start.replace('ottla ', ''))
    await expect.poll(() => reader.log).toContain('locked out')
    const [, file] = /delete (\S+) in the data directory/.exec(await reader.stop())!
    await reader.stop('SIGKILL')
    await reader.type(`rm unpacked/${file}`)
    await reader.type(start)
    expect(await reader.content()).toEqual(before)
    await reader.ask('produce orders --partition 0 -v new')
    await reader.tiered('orders', 101)
  })

  it('gets over a bucket that is away, stops uploads, and deletes only with consent', async () => {
    const { reader, before } = await filled('tiered-storage', `serve ${BUCKET}`, TIERED)
    const set = (topic: string, ...configs: string[]) =>
      reader.type(`ottla config set -t ${topic} ${configs.join(' ')}`)
    await reader.ask(`topic create notes${TIERED}`)
    await reader.ask('produce notes --json', OLD_NOTE)
    await expect.poll(() => reader.type('ls data/orders-? data/notes-0')).not.toContain(SEGMENT)
    await reader.stop()
    await reader.type('mv bucket away')
    await reader.type(`ottla serve ${BUCKET}`)
    await reader.stop()
    await reader.type('rm -rf bucket && mv away bucket')
    await reader.type(`ottla serve ${BUCKET}`)
    await expect(set('orders', 'remote.storage.enable=false')).rejects.toThrow('on.disable')
    await set(
      'orders',
      commandOf('tiered-storage', 'remote.log.copy.disable='),
      'local.retention.ms=-2',
    )
    await reader.ask('produce notes -v new')
    await set(
      'notes',
      'remote.storage.enable=false',
      commandOf('tiered-storage', 'remote.log.delete.on'),
    )
    await expect.poll(() => reader.ask('consume notes --from start --exit')).toBe('new\n')
    expect(await reader.content()).toEqual(withAnyConfigs(before))
  })
})

describe('secrets.md', () => {
  it('gives up only the webhooks whose key is lost', async () => {
    const port = await freePort()
    const withNewKey = () => `--set ottla.secrets.keys=${randomBytes(32).toString('base64')}`
    const start = `serve --port=0 --set ottla.http.port=${port} ${withNewKey()}`
    const { reader, before } = await filled('secrets', start)
    // The topic stays empty, so the webhook calls nobody.
    const body = JSON.stringify({ name: 'hook', topic: 'quiet', url: `http://127.0.0.1:${port}` })
    const create = async () =>
      (await fetch(`http://127.0.0.1:${port}/v1/subscriptions`, { method: 'POST', body })).status
    await reader.ask('topic create quiet')
    expect(await create()).toBe(201)
    await reader.restart(withNewKey())
    const named = /"topic":"(\w+)".*cannot be decrypted/
    await expect.poll(() => reader.log).toMatch(named)
    await reader.type(`ottla topic delete ${named.exec(reader.log)![1]}`)
    await expect.poll(create).toBe(201)
    expect(await reader.content()).toEqual(before)
  })
})

describe('mirror.md', { timeout: 300_000 }, () => {
  /** A stop takes an offset, which counts as lag. */
  const afterStop = (before: Content) => ({
    ...withAnyConfigs(before),
    offsets: Array(3).fill({ offset: 80 }),
  })
  const mirror = (reader: Reader, source: string) =>
    reader.type(commandOf('mirror', 'ottla mirror create', { 'kafka:9092': source }))

  it.each(['orders', 'the source broker'])(
    'moves old data whose retention is that of %s',
    async (owner) => {
      const { reader, before } = await filled('mirror', 'serve --set log.retention.hours=720')
      if (owner !== 'orders') await reader.ask('config unset -t orders retention.ms')
      const source = reader.brokers
      await reader.start('serve --data-dir new')
      await mirror(reader, source)
      await reader.follow('# Mirrors', 1)
      expect(await reader.content()).toMatchObject(afterStop(before))
      expect(await reader.content(source)).toEqual(withAnyConfigs(before))
    },
  )

  it('fails over, and goes back', async () => {
    const { reader, before } = await filled('mirror', 'serve --data-dir old')
    const source = reader.brokers
    await reader.start('serve --data-dir new')
    const second = reader.brokers
    await mirror(reader, source)
    await expect.poll(() => reader.content()).toEqual(withAnyConfigs(before))
    await reader.stop('SIGKILL', 'old')
    await reader.wait()
    await reader.follow('Disaster recovery')
    expect(await reader.content()).toMatchObject(afterStop(before))
    await reader.type('ottla serve --data-dir old')
    await reader.type('ottla topic delete orders _schemas')
    await mirror(reader, second)
    await reader.follow('# Mirrors', 1)
    expect(await reader.content()).toMatchObject(afterStop(before))
  })
})

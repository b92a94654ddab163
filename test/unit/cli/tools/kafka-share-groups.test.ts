import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type EmbeddedBroker, startBroker } from '../../../../src/embed/index.ts'
import { all, ShareClient } from '../../broker/share/share-client.ts'
import { tool } from './tool-run.ts'

let broker: EmbeddedBroker

beforeAll(async () => {
  broker = await startBroker()
  await broker.createTopics(['jobs'])
})
afterAll(() => broker.close())

function call(line: string) {
  return tool([...line.split(' '), '--bootstrap-server', `127.0.0.1:${broker.port}`])
}

async function run(line: string): Promise<string> {
  const { code, stdout } = await call(`kafka-share-groups ${line}`)
  expect(code, line).toBe(0)
  return stdout
}

/** Completes the first of three records. */
async function work(groupId: string): Promise<ShareClient> {
  const worker = await ShareClient.join(broker.port, 'worker', groupId, 'jobs')
  await worker.fetch()
  await worker.produce('1', '2', '3')
  await worker.fetch()
  await worker.acknowledge([all('accept', 0)])
  return worker
}

const reset = '--reset-offsets --group workers'

describe('kafka-share-groups', () => {
  it('describes, resets and deletes a group', async () => {
    const worker = await work('workers')
    expect(await run('--list')).toBe('workers\n')
    expect(await run('--list --state stable')).toBe(
      'GROUP           STATE\nworkers         Stable\n',
    )
    expect(await run('--describe --group workers')).toBe(
      '\nGROUP           TOPIC           PARTITION  START-OFFSET  LAG\n' +
        'workers         jobs            0          1             2\n',
    )
    expect(await run('--describe --all-groups --verbose')).toBe(
      '\nGROUP           TOPIC           PARTITION  LEADER-EPOCH  START-OFFSET  LAG\n' +
        'workers         jobs            0          0             1             2\n',
    )
    expect(await run('--describe --group workers --members --verbose')).toMatch(
      /^\nGROUP {11}CONSUMER-ID {5}HOST {12}CLIENT-ID {7}#PARTITIONS {2}MEMBER-EPOCH {2}ASSIGNMENT\nworkers {9}worker {10}\S+ +\S* +1 {12}\d+ +jobs:0\n$/,
    )
    expect(await run('--describe --group workers --state --verbose')).toMatch(
      /^\nGROUP {11}COORDINATOR \(ID\) {10}STATE {11}GROUP-EPOCH {2}ASSIGNMENT-EPOCH {2}#MEMBERS\nworkers {9}127\.0\.0\.1:\d+ {2}\(1\) +Stable {10}\d+ +\d+ +1\n$/,
    )
    expect(await run('--delete --group workers --group none')).toBe(
      '\nError: Deletion of some share groups failed:\n' +
        "* Group 'workers' could not be deleted due to: org.apache.kafka.common.errors.GroupNotEmptyException: The share group 'workers' still has members. Stop its consumers first.\n" +
        "* Group 'none' could not be deleted due to: org.apache.kafka.common.errors.GroupIdNotFoundException: No share group is named 'none'. --list shows their names.\n",
    )
    expect(
      await call(`kafka-share-groups ${reset} --all-topics --to-latest --execute`),
    ).toMatchObject({
      code: 1,
      stdout: '',
      stderr: "The share group 'workers' still has members. Stop its consumers first.\n",
    })

    await worker.heartbeat(-1)
    const moved = (offset: number) =>
      '\nGROUP           TOPIC           PARTITION  NEW-OFFSET\n' +
      `workers         jobs            0          ${offset}\n`
    expect(await run(`${reset} --all-topics --to-current --dry-run`)).toBe(moved(1))
    expect(await run(`${reset} --topic jobs --to-latest --execute`)).toBe(moved(3))
    expect(await run('--describe --group workers')).toMatch(/ 3 +0\n$/)
    expect(await run(`${reset} --topic jobs:0 --to-earliest --execute --export`)).toBe(
      'jobs,0,0\n\n',
    )
    expect(await run('--delete-offsets --group workers --topic jobs --topic none')).toBe(
      '\nTOPIC           STATUS\njobs            Successful\n' +
        'none            Error: The group has no offsets in this topic.\n',
    )
    expect(await run('--describe --group workers')).toBe(
      "\nShare group 'workers' has no offset information.\n",
    )
    expect(await run('--delete --all-groups')).toBe(
      "Deletion of requested share groups ('workers') was successful.\n",
    )
  })

  it('resets the offsets of a group that does not exist yet', async () => {
    expect(await run('--reset-offsets --group new --all-topics --to-latest --dry-run')).toBe('\n')
    await run('--reset-offsets --group new --topic jobs --to-latest --execute')
    expect(await run('--describe --group new')).toMatch(/^new +jobs +0 /m)
  })

  it.each([
    '--describe',
    `${reset} --all-topics --to-latest`,
    `${reset} --to-latest --execute`,
    `${reset} --topic jobs --execute`,
    '--delete-offsets --group workers',
  ])('%s: an option is missing', async (line) => {
    const { code, stdout, stderr } = await call(`kafka-share-groups ${line}`)
    expect([code, stdout]).toEqual([1, ''])
    expect(stderr).toMatch(/^This command needs (exactly one of )?--/)
  })

  it('a group that does not exist cannot be described', async () => {
    expect(await run('--describe --group none')).toBe(
      '\nError: Executing share group command failed due to org.apache.kafka.common.errors.GroupIdNotFoundException: Group none not found.\n',
    )
  })
})

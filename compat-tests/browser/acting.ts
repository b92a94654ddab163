import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import type { Browser, Page } from 'playwright-core'
import { type Area, check } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { until } from '../servers/until.ts'
import { MARKUP, ORDERS, type Shop } from './shop.ts'
import { fieldOf, press, rowOf, visiting } from './visit.ts'

/** What a person does with a console that writes. A stock client sees the outcome. */
export async function checkActing(browser: Browser, shop: Shop): Promise<void> {
  const { admin } = shop
  const scene = (area: Area, test: string, place: string, act: (page: Page) => Promise<void>) =>
    check(area, test, () => visiting(browser, `${shop.url}/#/${place}`, act, shop.as('admin')))
  const ottla = async (words: string[], input = '') => {
    const { stdout, stderr, code } = await new Command(process.execPath, shop.ottla(...words), {
      input,
    }).finish()
    equal(code, 0, stderr)
    return stdout.toString()
  }
  const committed = async () => {
    const [topic] = await admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] })
    return topic?.partitions.map(({ offset }) => Number(offset))
  }

  await scene(
    'admin',
    'a topic is created, filled, trimmed and deleted by keyboard alone',
    'topics',
    async (page) => {
      const { keyboard } = page
      await enter(page, 'Create a topic')
      await keyboard.press('Escape')
      await page.getByRole('dialog').waitFor({ state: 'detached' })
      equal(await focused(page), 'Create a topic')
      await enter(page, 'Create a topic')
      await keyboard.type('no spaces\n')
      await page.getByRole('dialog').getByRole('alert').waitFor()
      await keyboard.press('Control+A')
      await keyboard.type('typed\n')
      await page.getByText('No records here.').waitFor()
      await enter(page, 'Produce')
      await keyboard.type('the key')
      await enter(page, 'Send')
      await rowOf(page, 'the key').waitFor()
      await enter(page, 'Trim')
      await keyboard.press('End')
      await enter(page, 'Preview')
      await page.getByText('This cannot be undone.').waitFor()
      ok((await focused(page)) !== 'Delete 1 record')
      await enter(page, 'Delete 1 record')
      await page.getByText('No records here.').waitFor()
      await enter(page, 'Delete')
      await keyboard.type('type\n')
      ok((await admin.listTopics()).includes('typed'))
      await keyboard.type('d\n')
      await page.getByText('The topic typed is deleted.').waitFor()
      ok(!(await admin.listTopics()).includes('typed'))
      await until(
        'the deletion is logged',
        () =>
          /"user":"User:admin".*"name":"typed".*console: delete a topic/.exec(
            shop.broker.printed,
          )?.[0],
      )
    },
  )

  await scene('admin', 'a dialog spares a later topic of the same name', 'topics', async (page) => {
    const topics = [{ topic: 'reborn', numPartitions: 1 }]
    await admin.createTopics({ topics })
    await page.goto(`${shop.url}/#/topics/reborn`)
    await press(page, 'Delete')
    await admin.deleteTopics({ topics: ['reborn'] })
    await admin.createTopics({ topics })
    await page.keyboard.type('reborn\n')
    await page.getByText('deleted and created again').waitFor()
    ok((await admin.listTopics()).includes('reborn'))
  })

  await scene('admin', 'a setting changes after a review', 'topics/jobs/settings', async (page) => {
    await press(page, 'Change retention.ms')
    await fieldOf(page, 'Value').fill('86400000')
    await press(page, 'Review')
    await page.getByText('are deleted for good').waitFor()
    await press(page, 'Change')
    await rowOf(page, '86400000 (1 d)').getByText('set here').waitFor()
  })

  await scene(
    'produce',
    'a record is produced with its schema, and resent',
    'topics/payments',
    async (page) => {
      await press(page, 'Produce')
      await page.getByText('for version 2 of payments-value').waitFor()
      await fieldOf(page, 'Value').fill('{"id":9007199254740993}')
      await press(page, 'Send')
      await page.getByRole('alert').getByText('total').waitFor()
      await fieldOf(page, 'Value').fill('{"id":9007199254740993,"total":5}')
      await press(page, 'Send')
      await page.getByRole('link', { name: 'offset 0 of partition 0' }).click()
      await page.getByText('"id": 9007199254740993').waitFor()
      await press(page, 'Resend')
      await press(page, 'Send')
      await page.getByRole('link', { name: 'offset 1 of partition 0' }).waitFor()
      const value = '{"id":9007199254740993,"total":5,"note":""}\n'
      equal(
        await ottla(['consume', 'payments', '--from-beginning', '-e', '--decode']),
        value + value,
      )
    },
  )

  await scene(
    'produce',
    'dead letters are redriven, and those that fail are named',
    'topics/dlq.jobs',
    async (page) => {
      await press(page, 'Redrive all')
      await page.getByText('all readers of that topic').waitFor()
      await page.getByText('ottla subscription redrive to-crm', { exact: true }).waitFor()
      await press(page, 'Redrive 3 records')
      await page.getByText('Sent 2 of 3 records; 1 failed.').waitFor()
      await rowOf(page, 'offset 2 of partition 0').getByText('has it no more').waitFor()
      await page.goto(`${shop.url}/#/topics/jobs`)
      await rowOf(page, MARKUP).nth(1).click()
      equal(await page.locator('img').count(), 0)
    },
  )

  await scene(
    'offsets',
    'offsets are reset after a preview, once the members have left',
    'groups/billing',
    async (page) => {
      const consumer = shop.kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100 })
      await consumer.subscribe({ topic: 'orders' })
      await consumer.run({ autoCommit: false, eachMessage: async () => undefined })
      await press(page, 'Reset offsets')
      await fieldOf(page, 'Move to').selectOption('by')
      await fieldOf(page, 'Records').fill('-10')
      await press(page, 'Preview')
      await page.getByText('30 records again').waitFor()
      await page.getByText('The group has 1 member.').waitFor()
      ok(await page.getByRole('button', { name: 'Reset 3 offsets' }).isDisabled())
      await consumer.disconnect()
      deepEqual(await committed(), [150, 150, 150])
      await press(page, 'Reset 3 offsets')
      await page.getByText('The offsets of billing are reset.').waitFor()
      deepEqual(await committed(), [140, 140, 140])
      match(
        `${await page.getByRole('slider', { name: 'Lag in seconds' }).getAttribute('aria-valuetext')}`,
        /^[\d,]{3,5} s at/,
      )
    },
  )

  await scene(
    'consume',
    'a filter has a link, and its export goes back in',
    'topics/orders',
    async (page) => {
      await press(page, 'Filter by a field')
      await fieldOf(page, 'Field').fill('customer.name')
      await fieldOf(page, 'Value').fill('customer-7')
      await press(page, 'Filter')
      await page.getByLabel('Where to start').selectOption('oldest')
      await page.reload()
      await rowOf(page, '"id":557').waitFor()
      equal(await rowOf(page, 'customer-').count(), ORDERS / 50)
      const lines = await exported(page, 'jsonl')
      await admin.createTopics({ topics: [{ topic: 'copy', numPartitions: 3 }] })
      await ottla(['produce', 'copy', '-J', '--keep-partitions'], lines)
      await page.goBack()
      await page.getByLabel('live').waitFor()
      await page.goto(`${shop.url}/#/topics/copy`)
      await page.getByRole('heading', { name: 'copy' }).waitFor()
      const content = (text: string) => text.replace(/"topic":"\w+"|"offset":\d+/g, '')
      equal(content(await exported(page, 'jsonl')), content(lines))
      equal((await exported(page, 'csv')).trim().split('\r\n').length, 1 + ORDERS / 50)
    },
  )

  await scene('groups', 'a group is deleted once its members have left', 'groups', async (page) => {
    const consumer = shop.kafka.consumer({ groupId: 'retired', maxWaitTimeInMs: 100 })
    await admin.setOffsets({
      groupId: 'retired',
      topic: 'jobs',
      partitions: [{ partition: 0, offset: '1' }],
    })
    await consumer.subscribe({ topic: 'jobs' })
    await consumer.run({ autoCommit: false, eachMessage: async () => undefined })
    await page.goto(`${shop.url}/#/groups/retired`)
    await enter(page, 'Delete')
    await enter(page, 'Delete')
    await page.getByRole('alert').getByText('has members; stop them first').waitFor()
    await consumer.disconnect()
    await enter(page, 'Delete')
    await page.getByText('The group retired is deleted.').waitFor()
    await rowOf(page, 'billing').waitFor()
    ok((await admin.listGroups()).groups.every(({ groupId }) => groupId !== 'retired'))
  })

  await scene('admin', 'two versions of a schema are compared', 'schemas', async (page) => {
    await page.getByRole('link', { name: 'payments-value' }).click()
    await page.getByLabel('Compare with').selectOption('1')
    await page.getByRole('deletion').getByText('"int"').waitFor()
    await page.getByRole('insertion').getByText('"note"').waitFor()
  })

  await check(
    'security',
    'a console alone acts as the user who logs in from another machine',
    async () => {
      const web = new Command(process.execPath, shop.ottla('console', '--write', '--port', '0'))
      const url = await until('the console listens', () => /http:\S+/.exec(web.printed)?.[0])
      const throughProxy = {
        extraHTTPHeaders: { 'x-forwarded-for': '192.0.2.7' },
        ...shop.as('ann'),
      }
      const act = async (page: Page) => {
        await page.getByText('Nothing needs attention.').waitFor()
        await page.getByRole('link', { name: 'Topics' }).click()
        await page.getByRole('link', { name: 'orders' }).click()
        equal(await page.getByRole('link', { name: 'payments' }).count(), 0)
        await press(page, 'Produce')
        await press(page, 'Send')
        await page.getByText('Stored in orders').waitFor()
        await press(page, 'Delete')
        await page.keyboard.type('orders\n')
        await page.getByRole('dialog').getByRole('alert').waitFor()
      }
      await visiting(browser, url, act, throughProxy).finally(() => web.child.kill('SIGTERM'))
      equal((await web.finish()).code, 0)
      match(web.printed, /produce a record \{"user":"User:ann".*\n.*failed to delete a topic/)
    },
  )
}

function focused(page: Page): Promise<string> {
  return page.evaluate('document.activeElement.ariaLabel ?? document.activeElement.textContent')
}

/** Presses Tab until the button has the focus, and then Enter. */
export async function enter(page: Page, name: string): Promise<void> {
  const scope = (await page.getByRole('dialog').count()) > 0 ? page.getByRole('dialog') : page
  await scope.getByRole('button', { name, exact: true, disabled: false }).waitFor()
  for (let presses = 0; (await focused(page)) !== name; presses++) {
    ok(presses < 60, `Tab does not reach ${name}`)
    await page.keyboard.press('Tab')
  }
  await page.keyboard.press('Enter')
}

async function exported(page: Page, format: string): Promise<string> {
  await press(page, 'Export')
  await fieldOf(page, 'Format').selectOption(format)
  const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Download')])
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  return readFile(await download.path(), 'utf8')
}

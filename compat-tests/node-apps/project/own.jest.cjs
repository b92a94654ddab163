const { startBroker, startCluster } = require('ottla')
const { startApp } = require('./apps.cjs')
const { billed, ON_OWN_BROKER, topics, withKilledLeader } = require('./patterns.cjs')

expect.extend(require('ottla/matchers').matchers)

async function play(start, pattern) {
  const broker = await start({ topics })
  const app = await startApp(broker.brokers)
  try {
    await broker.waitForGroup(app.group, 'Stable')
    await pattern({ broker, app, expect })
  } finally {
    await app.stop().finally(() => broker.close())
  }
}

// These run one at a time: once any test has ended, Jest refuses `require` until the next begins,
// and kafkajs loads each request type at its first use.
for (const [name, pattern] of Object.entries(ON_OWN_BROKER)) {
  test(name, () => play(startBroker, pattern))
}

test('a killed leader', () => play(startCluster, withKilledLeader))

test('a faked date', async () => {
  const now = jest.spyOn(Date, 'now').mockReturnValue(Date.parse('2020-01-01'))
  await play(startBroker, (scene) => billed(scene, 'tea')).finally(() => now.mockRestore())
})

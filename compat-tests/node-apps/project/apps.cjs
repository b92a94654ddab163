// One service, written for each client with no setting but the address and the group. It reads
// `orders`, and writes each value to `invoices`. The variable APP chooses one. Except in NestJS, a
// test may give it another handler or topic.

const copy = (value, bill) => bill(value)

async function copying(consumer, producer, { handle = copy, topic = 'orders' } = {}) {
  const sendTo = (name) => (value) => producer.send({ topic: name, messages: [{ value }] })
  await Promise.all([consumer.connect(), producer.connect()])
  await consumer.subscribe({ topics: [topic] })
  await consumer.run({ eachMessage: ({ message }) => handle(message.value, sendTo('invoices')) })
  return {
    group: 'billing',
    order: sendTo('orders'),
    stop: () => consumer.disconnect().then(() => producer.disconnect()),
  }
}

/** An error of the handler ends the loop, and is logged. */
function onPlatformatic(settings) {
  return async (brokers, { handle = copy, topic = 'orders' } = {}) => {
    const { Consumer, Producer } = await import('@platformatic/kafka')
    const client = { clientId: 'billing', bootstrapBrokers: brokers }
    const consumer = new Consumer({ groupId: 'billing', ...client })
    const producer = new Producer(client)
    const sendTo = (name) => (value) =>
      producer.send({ messages: [{ topic: name, value: Buffer.from(value) }] })
    const stream = await consumer.consume({ topics: [topic], ...settings })
    const read = async () => {
      for await (const message of stream) {
        await handle(message.value, sendTo('invoices'))
        if (settings.autocommit === false) await message.commit()
      }
    }
    read().catch((error) => process.stderr.write(`${error}\n`))
    return {
      group: 'billing',
      order: sendTo('orders'),
      outlivesCoordinator: true,
      stop: () => consumer.close(true).then(() => producer.close()),
    }
  }
}

const APPS = {
  kafkajs() {
    const { Kafka } = require('kafkajs')
    return (brokers, changes) => {
      const kafka = new Kafka({ brokers })
      return copying(kafka.consumer({ groupId: 'billing' }), kafka.producer(), changes)
    }
  },

  confluent() {
    const { Kafka } = require('@confluentinc/kafka-javascript').KafkaJS
    return (brokers, changes) => {
      const kafka = new Kafka({ kafkaJS: { brokers } })
      return copying(kafka.consumer({ kafkaJS: { groupId: 'billing' } }), kafka.producer(), changes)
    }
  },

  platformatic: () => onPlatformatic({}),
  'platformatic-commits': () => onPlatformatic({ autocommit: false }),

  nestjs() {
    const { Controller, Module } = require('@nestjs/common')
    const { NestFactory } = require('@nestjs/core')
    const { Ctx, EventPattern, Transport } = require('@nestjs/microservices')
    class Billing {
      async bill(context) {
        const { value } = context.getMessage()
        await context.getProducer().send({ topic: 'invoices', messages: [{ value }] })
      }
    }
    class App {}
    // These are the decorators, as TypeScript would call them.
    const { prototype } = Billing
    Ctx()(prototype, 'bill', 0)
    EventPattern('orders')(prototype, 'bill', Object.getOwnPropertyDescriptor(prototype, 'bill'))
    Controller()(Billing)
    Module({ controllers: [Billing] })(App)
    return async (brokers) => {
      const app = await NestFactory.createMicroservice(App, {
        transport: Transport.KAFKA,
        options: { client: { brokers }, consumer: { groupId: 'billing' } },
      })
      await app.listen()
      const [, , producer] = app.unwrap()
      return {
        group: 'billing-server',
        order: (value) => producer.send({ topic: 'orders', messages: [{ value }] }),
        stop: () => app.close(),
      }
    }
  },
}

exports.startApp = APPS[process.env.APP]()

// One service, written three times with no setting but the address and the group. It reads
// `orders`, and writes each value to `invoices`. The variable APP chooses one.

async function copying(consumer, producer) {
  await Promise.all([consumer.connect(), producer.connect()])
  await consumer.subscribe({ topics: ['orders'] })
  await consumer.run({
    eachMessage: ({ message: { value } }) =>
      producer.send({ topic: 'invoices', messages: [{ value }] }),
  })
  return {
    group: 'billing',
    order: (value) => producer.send({ topic: 'orders', messages: [{ value }] }),
    stop: () => consumer.disconnect().then(() => producer.disconnect()),
  }
}

const APPS = {
  kafkajs() {
    const { Kafka } = require('kafkajs')
    return (brokers) => {
      const kafka = new Kafka({ brokers })
      return copying(kafka.consumer({ groupId: 'billing' }), kafka.producer())
    }
  },

  confluent() {
    const { Kafka } = require('@confluentinc/kafka-javascript').KafkaJS
    return (brokers) => {
      const kafka = new Kafka({ kafkaJS: { brokers } })
      return copying(kafka.consumer({ kafkaJS: { groupId: 'billing' } }), kafka.producer())
    }
  },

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

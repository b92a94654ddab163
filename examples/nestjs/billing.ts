import { Controller, Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { Ctx, EventPattern, type KafkaContext, Payload, Transport } from '@nestjs/microservices'

interface Order {
  id: number
  quantity: number
  price: number
}

@Controller()
class BillingController {
  @EventPattern('orders')
  async bill(@Payload() order: Order, @Ctx() context: KafkaContext): Promise<void> {
    const value = JSON.stringify({ order: order.id, total: order.quantity * order.price })
    await context.getProducer().send({ topic: 'invoices', messages: [{ value }] })
  }
}

@Module({ controllers: [BillingController] })
class BillingModule {}

/** Starts a service that writes an invoice for each order. */
export async function startBilling(brokers: string[]) {
  const app = await NestFactory.createMicroservice(BillingModule, {
    transport: Transport.KAFKA,
    options: { client: { brokers }, consumer: { groupId: 'billing' } },
  })
  await app.listen()
  return app
}

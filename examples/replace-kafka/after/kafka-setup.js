import { KafkaContainer } from '@testcontainers/kafka'

export default async function setup() {
  const kafka = await new KafkaContainer('ottla:8.0.0').start()
  process.env.KAFKA_BROKERS = `${kafka.getHost()}:${kafka.getMappedPort(9093)}`
  return () => kafka.stop()
}

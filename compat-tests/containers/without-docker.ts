// Runs the recipes of docs/guides/testcontainers.md under `ottla run`, with the real libraries of
// Testcontainers. Each test writes a record, which `ottla consume` must find on that run's broker.
import { match } from 'node:assert/strict'
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { codeBlocks, readPage } from '../../test/docs/markdown.ts'
import { check, print } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { compatFolder, SHORT_LIVED_JVM } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { containerJars, recipePython } from './toolchain.ts'

print({ client: 'the recipes for Testcontainers', version: '' })
const folder = mkdtempSync(join(tmpdir(), 'ottla-testcontainers-'))
process.on('exit', () => rmSync(folder, { recursive: true }))
const blocks = codeBlocks(readPage('docs/guides/testcontainers.md'))
const recipe = (language: string) => blocks.find((it) => it.language === language)!.lines.join('\n')
const FILES = {
  'TestKafka.java': recipe('java'),
  'Order.java': `import java.util.Map;
    import org.apache.kafka.clients.producer.*;
    import org.apache.kafka.common.serialization.StringSerializer;
    class Order {
      public static void main(String[] words) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", TestKafka.brokers());
        try (var to = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
          to.send(new ProducerRecord<>("orders", "an order")).get();
        }
      }
    }`,
  'conftest.py': recipe('python'),
  'test_order.py': `from kafka import KafkaProducer
def test_order(brokers):
    KafkaProducer(bootstrap_servers=brokers).send("orders", b"an order").get(60)`,
  'kafka_test.go': recipe('go'),
  'order_test.go': `package shop
    import ("testing"; "github.com/twmb/franz-go/pkg/kgo")
    func TestOrder(t *testing.T) {
      client, _ := kgo.NewClient(kgo.SeedBrokers(kafkaBrokers(t)...))
      order := &kgo.Record{Topic: "orders", Value: []byte("an order")}
      if err := client.ProduceSync(t.Context(), order).FirstErr(); err != nil { t.Fatal(err) }
    }`,
}
for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder, name), text)
for (const name of ['go.mod', 'go.sum']) {
  cpSync(join(compatFolder, 'containers/go', name), join(folder, name))
}

const environment = { CLASSPATH: `.:${containerJars()}`, PYTHON: recipePython() }
for (const [language, line] of Object.entries({
  Java: `javac *.java && java ${SHORT_LIVED_JVM.join(' ')} Order`,
  Python: '"$PYTHON" -m pytest',
  Go: 'go test -count=1',
})) {
  await check('admin', `the recipe for ${language} takes the broker of ottla run`, async () => {
    const ottla = [process.execPath, ottlaMain]
    const script = `${line} && "$0" "$1" consume orders --from start --exit`
    const words = [ottlaMain, 'run', '--topic', 'orders', '--', 'sh', '-c', script, ...ottla]
    const command = new Command(process.execPath, words, { folder, environment, isGroup: true })
    const { stdout, stderr } = await command.finish(600_000)
    match(String(stdout), /^an order$/m, `${stdout}${stderr}`)
  })
}

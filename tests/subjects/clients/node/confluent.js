// @confluentinc/kafka-javascript: administers, and produces with its codecs. confluent.js BOOTSTRAP TOPIC
// (Without zstd, which is compiled in only where the headers of libzstd are installed.)
const assert = require('node:assert')
const { KafkaJS: { CompressionTypes, Kafka, logLevel } } = require('@confluentinc/kafka-javascript')

const [bootstrap, topic] = process.argv.slice(2)
const kafka = new Kafka({ kafkaJS: { brokers: [bootstrap], logLevel: logLevel.ERROR } })

async function main() {
  const admin = kafka.admin()
  await admin.connect()
  assert.strictEqual(await admin.createTopics({ topics: [{ topic, numPartitions: 1 }] }), true)
  for (const codec of ['None', 'GZIP', 'SNAPPY', 'LZ4']) {
    const producer = kafka.producer({ kafkaJS: { compression: CompressionTypes[codec], idempotent: true } })
    await producer.connect()
    const messages = Array.from({ length: 100 }, (_, number) => ({
      partition: 0, key: `key-${number}`, value: `${codec}-${number}`, headers: { h: 'x' }, timestamp: '1234567890123',
    }))
    await producer.send({ topic, messages })
    await producer.disconnect()
  }
  const [offsets] = await admin.fetchTopicOffsets(topic)
  assert.deepStrictEqual([offsets.low, offsets.high], ['0', '400'])
  await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '5' }] })
  assert.ok((await admin.listTopics()).includes(topic))
  await admin.disconnect()
}

main().catch(error => {
  console.error(error)
  process.exit(1)
})

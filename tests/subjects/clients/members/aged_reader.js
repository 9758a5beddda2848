// Reads aged topics with a Node client. aged_reader.js CLIENT BOOTSTRAP CONSUMER...      (see ../aged/programs.py)
const { promisify } = require('node:util')
const { setTimeout: sleep } = require('node:timers/promises')

const EARLIEST = -2
const [client, bootstrap, ...consumers] = process.argv.slice(2)

function fail(error) {
  console.error(error)
  process.exit(1)
}

function report(name, topic, { offset, key, value }) {
  console.log(`record ${name} ${topic} ${offset} ${key} ${value ?? 'NULL'}`)
}

async function kafkajs(name, isolation, starts) {
  const { CompressionCodecs, CompressionTypes, Kafka, logLevel } = require('kafkajs')
  CompressionCodecs[CompressionTypes.Snappy] = require('kafkajs-snappy')
  // The default timeout of one second is too short for a busy machine.
  const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.ERROR, connectionTimeout: 30000 })
  const consumer = kafka.consumer({ groupId: name, readUncommitted: isolation === 'read_uncommitted' })
  consumer.on(consumer.events.CRASH, ({ payload }) => fail(payload.error))
  consumer.on(consumer.events.END_BATCH_PROCESS, ({ payload }) => {
    console.log(`position ${name} ${payload.topic} ${Number(payload.lastOffset) + 1}`)
  })
  await consumer.connect()
  await consumer.subscribe({ topics: starts.map(({ topic }) => topic), fromBeginning: true })
  await consumer.run({ eachMessage: async ({ topic, message }) => report(name, topic, message) })
  for (const start of starts) {
    if (start.offset !== EARLIEST) consumer.seek({ ...start, offset: String(start.offset) })
  }
}

async function confluent(name, isolation, starts) {
  const { KafkaConsumer } = require('@confluentinc/kafka-javascript')
  const consumer = new KafkaConsumer({ 'bootstrap.servers': bootstrap, 'group.id': name, 'isolation.level': isolation })
  consumer.on('event.error', fail)
  await promisify(consumer.connect).call(consumer, {})
  consumer.assign(starts)
  // A waiting call occupies one of Node's four worker threads.
  consumer.setDefaultConsumeTimeout(1)
  for (;;) {
    for (const message of await promisify(consumer.consume).call(consumer, 1000)) report(name, message.topic, message)
    for (const { topic, offset } of consumer.position()) console.log(`position ${name} ${topic} ${offset ?? -1}`)
    await sleep(200)
  }
}

const read = { kafkajs, 'confluent-js': confluent }[client]
for (const consumer of consumers) {
  const [name, isolation, ...starts] = consumer.split(',')
  const partitions = starts.map(start => start.split(':')).map(([topic, offset]) => ({ topic, partition: 0, offset: Number(offset) }))
  read(name, isolation, partitions).catch(fail)
}

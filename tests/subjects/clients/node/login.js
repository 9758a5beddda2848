// Authenticates with kafkajs, like members/go/franz_login. Usage: login.js HOST:PORT MECHANISM USER PASSWORD [CA]
const fs = require('node:fs')
const { Kafka, logLevel } = require('kafkajs')

const [broker, mechanism, username, password, ca] = process.argv.slice(2)
const topic = 'secured'
const kafka = new Kafka({
  brokers: [broker],
  logLevel: logLevel.NOTHING,
  sasl: { mechanism: mechanism.toLowerCase(), username, password },
  ssl: ca && { ca: [fs.readFileSync(ca)] },
})

async function main() {
  const admin = kafka.admin()
  await admin.connect()
  await admin.createTopics({ topics: [{ topic, numPartitions: 1 }] })
  await admin.disconnect()
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic, messages: [{ value: 'hello' }] })
  await producer.disconnect()
  const consumer = kafka.consumer({ groupId: `kafkajs-${process.pid}` })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  const value = await new Promise((resolve, reject) => {
    setTimeout(reject, 20000, new Error('nothing came')).unref()
    consumer.run({ eachMessage: async ({ message }) => resolve(message.value.toString()) }).catch(reject)
  })
  await consumer.disconnect()
  if (value !== 'hello') throw new Error(`${value} came`)
}

main().catch(error => {
  console.log(`${error.name}: ${error.message}`)
  process.exit(1)
})

// A member of a group with @confluentinc/kafka-javascript. confluent_member.js BOOTSTRAP GROUP TOPIC
// (prints as confluent_member.py does)
const { KafkaJS: { ErrorCodes, Kafka, logLevel } } = require('@confluentinc/kafka-javascript')

const [bootstrap, groupId, topic] = process.argv.slice(2)
const owned = new Set()

function rebalance(error, assignment) {
  for (const { partition } of assignment) {
    if (error.code === ErrorCodes.ERR__ASSIGN_PARTITIONS) owned.add(partition)
    else owned.delete(partition)
  }
  console.log('assigned', ...owned)
}

async function main() {
  const kafka = new Kafka({ kafkaJS: { brokers: [bootstrap], logLevel: logLevel.ERROR } })
  const consumer = kafka.consumer({
    kafkaJS: { groupId, fromBeginning: true, sessionTimeout: 6000, heartbeatInterval: 500 },
    'auto.commit.interval.ms': 200,
    'reconnect.backoff.max.ms': 500,
    rebalance_cb: rebalance,
  })
  await consumer.connect()
  await consumer.subscribe({ topics: [topic] })
  process.on('SIGTERM', async () => {
    await consumer.disconnect()
    process.exit(0)
  })
  await consumer.run({
    eachMessage: async ({ partition, message }) => console.log('read', partition, message.offset),
  })
}

main().catch(error => {
  console.error(error)
  process.exit(1)
})

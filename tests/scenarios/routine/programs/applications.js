// The applications of the Node clients. applications.js CLIENT ROLE:NAME...      (see ../applications.py)
const { readFileSync } = require('node:fs')
const { setTimeout: sleep } = require('node:timers/promises')

const [client, ...applications] = process.argv.slice(2)
const setting = key => process.env[`ROUTINE_${key}`]
const brokers = setting('BOOTSTRAP').split(',')
const ca = setting('CA')
const sasl = { mechanism: 'scram-sha-512', username: setting('USER'), password: setting('PASSWORD') }
const pause = () => sleep(Number(setting('INTERVAL_MS')))
const report = (...words) => console.log(words.join(' ').replaceAll('\n', ' '))

function kafkajs(name) {
  const { Kafka } = require('kafkajs')
  const kafka = new Kafka({ brokers, clientId: name, ...(ca && { ssl: { ca: readFileSync(ca) }, sasl }) })
  return {
    producer: options => kafka.producer({ idempotent: true, ...options }),
    consumer({ rackId }) {
      const consumer = kafka.consumer({ groupId: name, rackId })
      consumer.on(consumer.events.GROUP_JOIN, () => report('assigned', name))
      consumer.on(consumer.events.CRASH, ({ payload }) => report(payload.restart ? 'error' : 'fatal', name, payload.error))
      return consumer
    },
    runOptions: ({ autoCommit }) => ({ autoCommit }),
    membership: () => ({ consumerGroupId: name }),
  }
}

function confluent(name) {
  const { ErrorCodes, Kafka } = require('@confluentinc/kafka-javascript').KafkaJS
  const kafka = new Kafka(ca ? { kafkaJS: { brokers, ssl: true, sasl }, 'ssl.ca.location': ca } : { kafkaJS: { brokers } })
  function rebalance({ code }) {
    if (code === ErrorCodes.ERR__ASSIGN_PARTITIONS) report('assigned', name)
  }
  return {
    producer: options => kafka.producer({ kafkaJS: { idempotent: true, ...options } }),
    consumer: options => kafka.consumer({ kafkaJS: { groupId: name, ...options }, rebalance_cb: rebalance }),
    runOptions: () => ({}),
    membership: consumer => ({ consumer }),
  }
}

async function produce(library, name) {
  const producer = library.producer({})
  await producer.connect()
  for (;; await pause()) {
    const value = String(Date.now())
    const messages = setting('KEYS').split(',').map(key => ({ key, value }))
    try {
      for (const { partition } of await producer.send({ topic: 'output', messages })) report('progress', name, partition, value)
    } catch (error) {
      if (error.fatal) throw error
      report('error', name, error)
    }
  }
}

async function subscribe(library, options, handle) {
  const consumer = library.consumer(options)
  await consumer.connect()
  await consumer.subscribe({ topics: ['input'] })
  await consumer.run({ ...library.runOptions(options), eachMessage: async ({ partition, message }) => handle({ ...message, partition }) })
  return consumer
}

const consume = options => (library, name) => subscribe(library, options, ({ partition, value }) => report('progress', name, partition, value))

async function transact(library, name) {
  const producer = library.producer({ transactionalId: name, maxInFlightRequests: 1 })
  await producer.connect()
  const pending = []
  const consumer = await subscribe(library, { autoCommit: false }, record => pending.push(record))
  for (;; await pause()) {
    const records = [...pending]
    if (records.length === 0) continue
    const offsets = new Map(records.map(({ partition, offset }) => [partition, { partition, offset: String(Number(offset) + 1) }]))
    const transaction = await producer.transaction()
    try {
      await transaction.send({ topic: 'output', messages: records.map(({ key, value }) => ({ key, value })) })
      await transaction.sendOffsets({ ...library.membership(consumer), topics: [{ topic: 'input', partitions: [...offsets.values()] }] })
      await transaction.commit()
    } catch (error) {
      report('error', name, error)
      await transaction.abort().catch(failure => {
        throw new Error(`failed to abort after ${error}: ${failure}`)
      })
      continue
    }
    for (const { partition, value } of pending.splice(0, records.length)) report('progress', name, partition, value)
  }
}

const roles = { producer: produce, group: consume({}), rack: consume({ rackId: setting('RACK') }), 'exactly-once': transact }
for (const application of applications) {
  const [role, name] = application.split(':')
  roles[role]({ kafkajs, 'confluent-js': confluent }[client](name), name).catch(error => report('fatal', name, error))
}

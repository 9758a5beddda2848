// @kafkajs/confluent-schema-registry with kafkajs. registry.js BOOTSTRAP REGISTRY_URL
//
// Registers a schema in each format, and produces one record to the topic that is named after the format.
const assert = require('node:assert/strict')
const { Kafka, logLevel, Partitioners } = require('kafkajs')
const { COMPATIBILITY, SchemaRegistry, SchemaType } = require('@kafkajs/confluent-schema-registry')

const [bootstrap, host] = process.argv.slice(2)
const order = { id: 7, item: 'tea' }
const avro = fields => JSON.stringify({ type: 'record', name: 'Order', namespace: 'shop', fields })
const schemas = {
  avro: { type: SchemaType.AVRO, schema: avro([{ name: 'id', type: 'int' }, { name: 'item', type: 'string' }]) },
  json: { type: SchemaType.JSON, schema: '{"type": "object", "properties": {"id": {"type": "integer"}}}' },
}

async function main() {
  const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  for (const [topic, schema] of Object.entries(schemas)) {
    const subject = `${topic}-value`
    const writer = new SchemaRegistry({ host })
    // This expects 404 from the subject's configuration, registers, and then sets the configuration.
    const { id } = await writer.register(schema, { subject, compatibility: COMPATIBILITY.FULL })
    const value = await writer.encode(id, order)
    await producer.send({ topic, messages: [{ value }] })
    await assert.rejects(producer.send({ topic, messages: [{ value: 'plain text' }] }), { type: 'INVALID_RECORD' })

    const reader = new SchemaRegistry({ host })
    assert.deepEqual({ ...(await reader.decode(value)) }, order)
    assert.equal(await reader.getLatestSchemaId(subject), id)
    assert.equal(await reader.getRegistryIdBySchema(subject, schema), id)
    assert.equal((await reader.register(schema, { subject, compatibility: COMPATIBILITY.FULL })).id, id)
  }
  await producer.disconnect()

  // This client omits Protobuf's message path from records, so only its use of the registry is checked.
  const registry = new SchemaRegistry({ host })
  const proto = { type: SchemaType.PROTOBUF, schema: 'syntax = "proto3"; package shop; message Order { int32 id = 1; string item = 2; }' }
  const { id } = await registry.register(proto, { subject: 'protobuf-value' })
  assert.deepEqual({ ...(await new SchemaRegistry({ host }).decode(await registry.encode(id, order))) }, order)

  const narrower = { type: SchemaType.AVRO, schema: avro([{ name: 'id', type: 'int' }]) }
  await assert.rejects(registry.register(narrower, { subject: 'avro-value', compatibility: COMPATIBILITY.FULL }), { status: 409, message: /item/ })
}

main().catch(error => {
  console.error(error)
  process.exit(1)
})

// A broker for each Node test. Copy startOttla into your tests, put ottla on the PATH, and run `node --test`.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { KafkaJS } from '@confluentinc/kafka-javascript';

/**
 * Starts a broker.
 * @param {string[]} args
 * @returns {Promise<{kafka: string, registry: string, rest: string, stop: () => Promise<void>}>}
 */
async function startOttla(...args) {
  const child = spawn('ottla', ['serve', '--ephemeral', ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(child, 'spawn');
  const exited = once(child, 'exit');
  const stop = async () => {
    child.kill();
    await exited;
  };
  for await (const line of createInterface({ input: child.stdout })) {
    return { ...JSON.parse(line), stop };
  }
  throw new Error('ottla failed to start; see its error above');
}

test('a group reads a record', { timeout: 60_000 }, async (t) => {
  const ottla = await startOttla('--topic', 'orders');
  const kafka = new KafkaJS.Kafka({ 'bootstrap.servers': ottla.kafka });
  const producer = kafka.producer();
  const consumer = kafka.consumer({ 'group.id': 'test', 'auto.offset.reset': 'earliest' });
  t.after(async () => {
    await Promise.allSettled([producer.disconnect(), consumer.disconnect()]);
    await ottla.stop();
  });

  await Promise.all([producer.connect(), consumer.connect()]);
  await producer.send({ topic: 'orders', messages: [{ value: 'hello' }] });
  await consumer.subscribe({ topics: ['orders'] });
  const value = await new Promise((resolve, reject) => {
    consumer.run({ eachMessage: async ({ message }) => resolve(String(message.value)) }).catch(reject);
  });
  assert.equal(value, 'hello');
});

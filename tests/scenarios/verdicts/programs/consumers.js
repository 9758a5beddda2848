// Runs consumers with KafkaJS. Arguments: the bootstrap servers, and a file with one member per line (see ../applications.py).
const fs = require('node:fs')
const { setTimeout: sleep } = require('node:timers/promises')
const { Kafka, logLevel } = require('kafkajs')

const [bootstrap, file] = process.argv.slice(2)

/** @param {Record<string, string>} member */
async function run(member) {
  const started = Date.now()
  const isBefore = (/** @type {string} */ key) => Date.now() - started < Number(member[key])
  await sleep(Number(member.start_ms))
  const kafka = new Kafka({ brokers: bootstrap.split(','), clientId: member.client, logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: member.group })
  /** @type {Map<number, string>} */
  const processed = new Map()
  let committedAt = Date.now()
  const commit = async () => {
    if (member.commit === 'auto' || member.commit === 'never' || !isBefore('commits_until_ms')) return
    const offsets = [...processed].map(([partition, offset]) => ({ topic: member.topic, partition, offset }))
    processed.clear()
    committedAt = Date.now()
    // After a failed commit, the next owner repeats the records.
    await consumer.commitOffsets(offsets).catch(() => {})
  }
  await consumer.connect()
  await consumer.subscribe({ topics: [member.topic], fromBeginning: true })
  await consumer.run({
    autoCommit: member.commit === 'auto',
    eachBatchAutoResolve: false,
    eachBatch: async ({ batch, resolveOffset, heartbeat, pause, isRunning, isStale }) => {
      for (const message of batch.messages) {
        if (!isRunning() || isStale()) return
        const isPoison = String(message.value).startsWith('poison')
        const waitMs = Number(message.timestamp) + Number(member.delay_ms) - Date.now()
        if (isPoison && member.on_poison === 'hang') await sleep(2 ** 30)
        // The library retries, and then restarts the consumer.
        if (isPoison && member.on_poison !== 'pause') throw new Error('poison')
        if (isPoison || waitMs > 0) {
          const resume = pause()
          if (!isPoison) setTimeout(resume, waitMs)
          return
        }
        await sleep(Number(member.work_ms))
        resolveOffset(message.offset)
        processed.set(batch.partition, String(Number(message.offset) + 1))
        if (member.commit === 'record') await commit()
        await heartbeat()
      }
      // Markers and aborted records at the end of the batch.
      resolveOffset(batch.lastOffset())
      if (member.commit === 'poll' || member.commit === 'interval' && Date.now() - committedAt >= Number(member.interval_ms)) await commit()
    },
  })
  await sleep(Number(member.stop_ms) - (Date.now() - started))
  await commit()
  await consumer.disconnect()
}

for (const line of fs.readFileSync(file, 'utf8').trim().split('\n')) {
  const member = Object.fromEntries(line.split(' ').map((pair) => pair.split('=')))
  run(member).catch((error) => console.log('failed', member.group, error.message))
}

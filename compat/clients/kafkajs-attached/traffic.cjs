// Sends and reads messages in each way that tracers wrap. Returns the names of the headers that arrive.
module.exports = async ({ Kafka }) => {
  const [bootstrap, topic] = process.argv.slice(2)
  const kafka = new Kafka({ brokers: [bootstrap], logLevel: 0, connectionTimeout: 10_000 })
  const producer = kafka.producer()
  const transactional = kafka.producer({ transactionalId: topic })
  const record = () => ({ topic, messages: [{ key: "k", value: "v" }] })
  const headers = []
  await Promise.all([producer.connect(), transactional.connect()])
  await producer.send(record())
  await producer.sendBatch({ topicMessages: [record()] })
  const transaction = await transactional.transaction()
  await transaction.send(record())
  await transaction.commit()
  for (const name of ["eachMessage", "eachBatch"]) {
    const consumer = kafka.consumer({ groupId: `${topic}-${name}`, maxWaitTimeInMs: 100 })
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    await new Promise((done) =>
      consumer.run({
        async [name]({ message, batch }) {
          for (const each of batch?.messages ?? [message]) headers.push(Object.keys(each.headers).sort())
          if (headers.length % 3 === 0) done()
        },
      }),
    )
    await consumer.disconnect()
  }
  await Promise.all([producer.disconnect(), transactional.disconnect()])
  return headers
}

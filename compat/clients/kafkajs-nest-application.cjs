// A NestJS microservice and its clients, which print one line for each step.
// `node FILE BOOTSTRAP PREFIX LIBRARY HANG_MS`: NestJS gets LIBRARY when it requires kafkajs.
const [bootstrap, prefix, library, hangMs] = process.argv.slice(2)
const kafkajs = require(library)
require.cache[require.resolve("kafkajs")] = { loaded: true, exports: kafkajs }

require("reflect-metadata")
const { setTimeout: delay } = require("node:timers/promises")
const { Catch, Controller, Module } = require("@nestjs/common")
const { NestFactory } = require("@nestjs/core")
const nest = require("@nestjs/microservices")
const { firstValueFrom, from, lastValueFrom, throwError, timeout, toArray } = require("rxjs")

const waitMsMax = Number(hangMs)
// No step may need the end of a session, of a rebalance or of a request.
const beyondHangMs = 2 * waitMsMax
const name = (pattern) => `${prefix}.${pattern}`
const print = (...values) => console.log(JSON.stringify(values))
const logged = []
const logCreator = () => (entry) => logged.push(entry.log)
const client = { brokers: [bootstrap], logCreator, connectionTimeout: waitMsMax, requestTimeout: beyondHangMs }
const consumer = (groupId) => ({
  groupId: name(groupId),
  heartbeatInterval: 200,
  maxWaitTimeInMs: 100,
  sessionTimeout: beyondHangMs,
  rebalanceTimeout: beyondHangMs,
})

async function until(what, holds) {
  for (const endMs = Date.now() + waitMsMax; !(await holds()); await delay(20))
    if (Date.now() > endMs) throw new Error(`not within ${waitMsMax} ms: ${what}`)
}

const events = []
const attempts = { retried: 0, event: 0 }
const requests = {
  sum: ({ numbers }) => ({ sum: numbers.reduce((a, b) => a + b, 0) }),
  stream: () => from(["a", "b", "c"]),
  context: async (_, context) => {
    await context.getHeartbeat()()
    const { key, headers, offset } = context.getMessage()
    const parts = [typeof context.getConsumer().commitOffsets, typeof context.getProducer().send]
    return {
      found: [context.getTopic() === name("context"), context.getPartition(), key, headers.trace, offset, parts],
    }
  },
  refused: () => {
    throw new nest.RpcException({ code: 402, message: "not paid" })
  },
  broken: () => {
    throw new Error("a secret")
  },
  retried: () => {
    if (++attempts.retried < 3) throw new nest.KafkaRetriableException("later")
    return { attempts: attempts.retried }
  },
}
const eventHandlers = {
  created: (data) => void events.push(data),
  // Fails more often than the consumer retries, so that it crashes and restarts.
  failing: () => {
    if (++attempts.event < 5) throw new nest.RpcException("not now")
    events.push("recovered")
  },
}

class Handlers {}
for (const [decorator, handlers] of [
  [nest.MessagePattern, requests],
  [nest.EventPattern, eventHandlers],
])
  for (const [pattern, handler] of Object.entries(handlers)) {
    Handlers.prototype[pattern] = handler
    nest.Payload()(Handlers.prototype, pattern, 0)
    nest.Ctx()(Handlers.prototype, pattern, 1)
    decorator(name(pattern))(Handlers.prototype, pattern, Object.getOwnPropertyDescriptor(Handlers.prototype, pattern))
  }
Controller()(Handlers)
class Application {}
Module({ controllers: [Handlers] })(Application)

// The default filter of NestJS turns this exception into an error response, so that the message is not retried.
class PassRetriable {
  catch(exception) {
    return throwError(() => exception)
  }
}
Catch(nest.KafkaRetriableException)(PassRetriable)

async function connect(groupId, patterns, options = {}) {
  const proxy = new nest.ClientKafka({
    client,
    consumer: consumer(groupId),
    subscribe: { fromBeginning: true },
    ...options,
  })
  const statuses = []
  proxy.status.subscribe((status) => statuses.push(status))
  for (const pattern of patterns) proxy.subscribeToResponseOf(name(pattern))
  await proxy.connect()
  const ask = (pattern, data = {}) =>
    lastValueFrom(proxy.send(name(pattern), data).pipe(timeout(waitMsMax), toArray())).catch((error) => ({ error }))
  return { proxy, statuses, ask }
}

async function main() {
  const admin = new kafkajs.Kafka(client).admin()
  await admin.connect()
  // With Apache Kafka, kafkajs fails if it subscribes to a topic that does not exist yet.
  const patterns = [...Object.keys(requests).flatMap((each) => [each, `${each}.reply`]), ...Object.keys(eventHandlers)]
  const topics = patterns.map((each) => ({ topic: name(each), numPartitions: each === "sum.reply" ? 3 : 1 }))
  await admin.createTopics({ topics, waitForLeaders: false })
  await until("the topics exist", async () => {
    const known = await admin.listTopics()
    return topics.every(({ topic }) => known.includes(topic))
  })
  await admin.disconnect()

  const retry = { retries: 2, initialRetryTime: 50 }
  const service = await NestFactory.createMicroservice(Application, {
    transport: nest.Transport.KAFKA,
    logger: false,
    options: { client, consumer: { ...consumer("service"), retry }, subscribe: { fromBeginning: true } },
  })
  const statuses = []
  service.status.subscribe((status) => statuses.push(status))
  service.useGlobalFilters(new PassRetriable())
  await service.listen()
  print("service", statuses)

  const first = await connect("clients", Object.keys(requests))
  print("protocol", (await first.proxy.consumer.describeGroup()).protocol)
  print("sum", await first.ask("sum", { numbers: [1, 2, 3] }))
  print("stream", await first.ask("stream"))
  print("context", await first.ask("context", { key: "k", value: { a: 1 }, headers: { trace: "t1" } }))
  for (const pattern of ["refused", "broken", "retried"]) print(pattern, await first.ask(pattern))

  for (const options of [{}, { producerOnlyMode: true }]) {
    const { proxy, statuses } = await connect("emitters", [], options)
    const [{ errorCode }] = await firstValueFrom(proxy.emit(name("created"), { options }))
    await firstValueFrom(proxy.emitBatch(name("created"), { messages: [{ id: 1 }, { id: 2 }] }))
    await until("the events arrive", () => events.length === 3)
    await proxy.close()
    print("emit", errorCode, events.splice(0), statuses)
  }

  await firstValueFrom(first.proxy.emit(name("failing"), {}))
  await until("the event is processed", () => events.includes("recovered"))
  const { error, offset, partition } = logged.find((log) => log.topic === name("failing") && log.error !== undefined)
  print("failing event", error, partition, offset, statuses.includes("crashed"), statuses.at(-1))

  const replyPartition = ({ proxy }) => proxy.getConsumerAssignments()[name("sum.reply")]
  const before = replyPartition(first)
  const others = [await connect("clients", ["sum"]), await connect("clients", ["sum"])]
  const all = [first, ...others]
  await until("each client has its own partition", () => new Set(all.map(replyPartition)).size === 3)
  print("three clients", replyPartition(first) === before, first.statuses.includes("rebalancing"))
  print("their sums", await Promise.all(all.map(({ ask }, index) => ask("sum", { numbers: [index, 10] }))))

  const kept = others.map(replyPartition)
  const joins = others.map(({ proxy: { consumer } }) => new Promise((done) => consumer.on("consumer.group_join", done)))
  await first.proxy.close()
  const owned = (await Promise.all(joins)).map(({ payload }) => payload.memberAssignment[name("sum.reply")])
  print(
    "two clients",
    owned.flat().sort(),
    owned.every((partitions, index) => partitions.includes(kept[index])),
  )
  print("their sums", await Promise.all(others.map(({ ask }, index) => ask("sum", { numbers: [index, 20] }))))

  await Promise.all(others.map(({ proxy }) => proxy.close()))
  await service.close()
  print("closed", statuses.slice(-2), first.statuses.at(-1))
}

main().catch((error) => {
  console.error(error, logged.slice(-5))
  process.exit(1)
})

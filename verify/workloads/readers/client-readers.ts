/** Adapts the readers of `ottla/client`, of the API of kafkajs, and of the test broker. All have default options. */
import type { Consumer } from "../../../src/client/consumer/consumer.js"
import type { GroupConsumer } from "../../../src/client/consumer/group/group-consumer.js"
import type { ConsumerRecord } from "../../../src/client/record.js"
import { ClientCore } from "../../../src/client/core.js"
import { PositionError } from "../../../src/client/follow/position-error.js"
import { stopMsDefault } from "../../../src/client/handlers/handlers.js"
import { logLevel } from "../../../src/client/kafkajs/constants.js"
import { KafkaCore } from "../../../src/client/kafkajs/kafka.js"
import { closePart } from "../../../src/core/env/close-part.js"
import { pause } from "../../../src/core/env/waiting.js"
import {
  bothStarts,
  eventsOf,
  group,
  idOf,
  type LiveReader,
  type Program,
  type Reader,
  type Running,
  topic,
  without,
} from "./reader.js"

const topics = [topic]

/** Its warnings are in the log of a failed seed. */
export const loggerOf = ({ env }: Program): { warn(message: string): void } => ({
  warn: (message) => env.log.log("warn", message),
})

export const clientOf = (program: Program): ClientCore =>
  new ClientCore(program.env, { bootstrap: program.bootstrap, logger: loggerOf(program) })

/** As `closeOnSignal(client)` does. */
const stop = (client: ClientCore): Promise<unknown> => closePart(client, stopMsDefault)

async function whenReady(program: Program, client: ClientCore, consumer: Consumer | GroupConsumer): Promise<Running> {
  while (!consumer.status.ready) await pause(program.env.timers, 1)
  return {
    stop: () => stop(client),
    pause(partition) {
      if (consumer.reads(topic, partition)) consumer.pause(topic, partition)
      return consumer.reads(topic, partition)
    },
    resume: () => consumer.resume(topic),
  }
}

type Read = (consumer: GroupConsumer, program: Program, client: ClientCore) => Promise<unknown>

const member = (read: Read, autoCommit = true): LiveReader => ({
  events: [...eventsOf.group, "pause"],
  starts: bothStarts,
  hasGroup: true,
  start(program) {
    const client = clientOf(program)
    const consumer = client.consumer({ group, topics, from: program.from, ...(!autoCommit && { autoCommit }) })
    program.watch(read(consumer, program, client))
    return whenReady(program, client, consumer)
  },
})

async function loop(consumer: AsyncIterable<ConsumerRecord>, { handle }: Program): Promise<void> {
  for await (const { value } of consumer) await handle(idOf(value))
}

const kafkajs = (kind: "eachMessage" | "eachBatch"): LiveReader => ({
  events: eventsOf.group,
  starts: bothStarts,
  hasGroup: true,
  async start(program) {
    const { env, bootstrap, from, handle } = program
    const config = { brokers: [bootstrap], logLevel: logLevel.WARN }
    const kafka = new KafkaCore(env, config, ({ log }) => loggerOf(program).warn(log.message))
    const consumer = kafka.consumer({ groupId: group })
    await consumer.subscribe({ topics, fromBeginning: from === "earliest" })
    await consumer.run(
      kind === "eachMessage"
        ? { eachMessage: ({ message }) => handle(idOf(message.value)) }
        : {
            async eachBatch({ batch }) {
              for (const { value } of batch.messages) await handle(idOf(value))
            },
          },
    )
    return { stop: () => consumer.disconnect() }
  },
})

/** As the guide says, it takes a position first, stores each later one, and starts again after a PositionError. */
async function startFollower(program: Program): Promise<Running> {
  const [client, followed, { stored }] = [clientOf(program), { topic, key: "k" }, program]
  stored.position ??= await client.position(followed)
  const follow = async (): Promise<void> => {
    const follower = client.follow({ ...followed, from: stored.position })
    try {
      for await (const { value } of follower) {
        program.take(idOf(value))
        stored.position = follower.position
      }
    } catch (error) {
      if (!(error instanceof PositionError)) throw error
      stored.position = await client.position(followed)
      program.startsAgain(error.reason)
      return follow()
    }
  }
  program.watch(follow())
  return { stop: () => stop(client) }
}

export const clientReaders: Readonly<Record<string, Reader>> = {
  loop: member(loop),
  batches: member(async (consumer, { handle }) => {
    for await (const records of consumer.batches()) for (const { value } of records) await handle(idOf(value))
  }),
  run: member((consumer, { handle }) => consumer.run(({ value }) => handle(idOf(value)))),
  process: {
    ...member(
      (consumer, { name }, client) =>
        client
          .producer({ transactionalId: name })
          .process(consumer, (records, each) => each.sendAll(records.map(({ value }) => ({ topic: "out", value })))),
      false,
    ),
    events: without(eventsOf.group, "wipe"),
    output: "out",
    isExact: true,
  },
  "loop without a group": {
    events: eventsOf.oneProcess,
    starts: bothStarts,
    start(program) {
      const client = clientOf(program)
      const consumer = client.consumer({ topics, from: program.from })
      program.watch(loop(consumer, program))
      return whenReady(program, client, consumer)
    },
  },
  eachMessage: kafkajs("eachMessage"),
  eachBatch: kafkajs("eachBatch"),
  queue: {
    events: without(eventsOf.group, "seek"),
    starts: bothStarts,
    hasGroup: true,
    async start(program) {
      const client = clientOf(program)
      const queue = client.queue({ group, topics, from: program.from })
      program.watch(queue.run(({ value }) => program.handle(idOf(value))))
      await queue.ready()
      return { stop: () => stop(client) }
    },
  },
  follower: { events: eventsOf.withPosition, starts: ["latest"], isExact: true, start: startFollower },
  until: {
    events: [...eventsOf.finite, "since", "before"],
    starts: ["earliest"],
    open:
      async (program) =>
      async ({ since, before }) => {
        await using client = clientOf(program)
        const consumer = client.consumer({
          topics,
          ...(since !== undefined && { from: { timestamp: since } }),
          until: before === undefined ? "latest" : { timestamp: before },
        })
        return { ids: await Array.fromAsync(consumer, ({ value }) => idOf(value)) }
      },
  },
  "broker.records": {
    events: eventsOf.finite,
    starts: ["earliest"],
    // Its manual says that it ends before an open transaction, in any partition.
    open: async (_, broker) => async () => ({
      ids: (await broker.records(topic)).map(({ value }) => idOf(value)),
      held: "all",
    }),
  },
}

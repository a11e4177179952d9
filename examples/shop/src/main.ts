/** Starts one instance of the shop, which runs until SIGTERM or Ctrl-C. */
import { Client, closeOnSignal } from "ottla/client"
import { Streams } from "ottla/streams"
import { pino } from "pino"
import { openDatabase } from "./database.js"
import { createServer } from "./server.js"
import { statistics } from "./statistics.js"
import { createTopics } from "./topics.js"
import { createWorkers } from "./workers.js"

const {
  BOOTSTRAP = "127.0.0.1:9092",
  HOST = "127.0.0.1",
  PORT = "3000",
  DATABASE_URL,
  PEER_TOKEN,
  REMINDER_DELAY = "1h",
} = process.env

const logger = pino()
const client = new Client({ bootstrap: BOOTSTRAP, logger })
await createTopics(client)
const { store, close } = await openDatabase(client, DATABASE_URL ?? `database-${PORT}`)

const { parts, run } = createWorkers(client, store, {
  // A real shop calls its mail service here.
  sendMail: async (mail) => logger.info(mail, "mail"),
  reminderDelay: REMINDER_DELAY,
})
const streams = new Streams(statistics, {
  bootstrap: BOOTSTRAP,
  logger,
  group: "statistics",
  // Without these two, a record that is not an order would stop the application.
  onError: "deadLetter",
  deadLetterTopic: "statistics.dead-letters",
  // The counts are in one of the instances. The others read them through this port.
  http: { host: HOST, port: 0, token: PEER_TOKEN },
})
const server = createServer({ logger, client, store, parts, streams })

await server.listen({ host: HOST, port: Number(PORT) })
closeOnSignal(server, streams, client, close)
await Promise.all([run(), streams.run()])

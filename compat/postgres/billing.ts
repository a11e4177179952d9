/**
 * One instance of the service in `kills.ts`, with relays, a read model and a queue: PACKAGE BOOTSTRAP DATABASE_URL.
 *
 * After SIGUSR2 it freezes as soon as all places of its queue have an open transaction.
 */
import pg from "pg"
import type * as ottlaClient from "../../src/client/index.js"
import type * as ottlaPostgres from "../../src/client/postgres/index.js"
import { importFrom } from "../../verify/promises/releases.js"

const [root, bootstrap, url] = process.argv.slice(2) as [string, string, string]
const { Client } = await importFrom<typeof ottlaClient>(root, "dist/client.mjs")
const { postgres } = await importFrom<typeof ottlaPostgres>(root, "dist/postgres.mjs")
const client = new Client({ bootstrap })
const storeOf = (name: string) => postgres(client, new pg.Pool({ connectionString: `${new URL(name, url)}` }))
const [source, model, jobs] = [storeOf("source"), storeOf("model"), storeOf("jobs")]
const from = "earliest"
const quickTakeOver = { groupProtocol: "classic", sessionTimeout: "6s", heartbeatInterval: "1s" } as const
const add = "INSERT INTO effects VALUES ($1, $2)"
const concurrency = 8
let hanging: number | undefined
process.on("SIGUSR2", () => (hanging = 0))

function hangIfAsked(places: number): unknown {
  if (hanging === undefined) return
  hanging += places
  if (hanging === concurrency) process.stdout.write("frozen\n", () => process.kill(process.pid, "SIGSTOP"))
  return new Promise(() => {})
}

await Promise.all([
  source.relay().run(),
  model.relay().run(),
  client.consumer({ group: "balances", topics: ["payments"], from, ...quickTakeOver }).run(
    model.once(async ({ key, value }, tx) => {
      await tx.query(add, [`${key}`, `${value}`])
      await model.outbox(tx).send({ topic: "receipts", key, value })
      await hangIfAsked(0)
    }),
    { timeout: "3s", retry: { attempts: 5 }, deadLetterTopic: "balances.dead-letters" },
  ),
  client.queue({ group: "receipts", topics: ["receipts"], from }).run(
    jobs.once(({ key, value }, tx) => tx.query(add, [`${key}`, `${value}`]).then(() => hangIfAsked(1))),
    { timeout: "3s", concurrency },
  ),
])

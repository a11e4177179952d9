/** One instance of the service in `kills.ts`, with a relay, a read model and a queue: BOOTSTRAP DATABASE_URL. */
import pg from "pg"
import { Client } from "../../src/client/index.js"
import { postgres } from "../../src/client/postgres/index.js"

const [bootstrap, connectionString] = process.argv.slice(2) as [string, string]
const client = new Client({ bootstrap })
const store = postgres(client, new pg.Pool({ connectionString }))
const from = "earliest"
const quickTakeOver = { groupProtocol: "classic", sessionTimeout: "6s", heartbeatInterval: "1s" } as const
const add = "INSERT INTO effects VALUES ($1, $2, $3)"

await Promise.all([
  store.relay().run(),
  client.consumer({ group: "balances", topics: ["payments"], from, ...quickTakeOver }).run(
    store.once(async ({ key, value }, tx) => {
      await tx.query(add, ["read model", `${key}`, `${value}`])
      await store.outbox(tx).send({ topic: "receipts", key, value })
    }),
    { timeout: "3s", retry: { attempts: 5 }, deadLetterTopic: "balances.dead-letters" },
  ),
  client.queue({ group: "receipts", topics: ["receipts"], from }).run(
    store.once(({ key, value }, tx) => tx.query(add, ["jobs", `${key}`, `${value}`])),
    { timeout: "3s" },
  ),
])

/** A worker of `hot-row.ts`, whose jobs all count in one row: BOOTSTRAP DATABASE_URL TOPIC [freezes]. */
import pg from "pg"
import { Client } from "../../src/client/index.js"
import { postgres } from "../../src/client/postgres/index.js"

const [bootstrap, connectionString, topic, freezes] = process.argv.slice(2) as [string, string, string, string?]
const client = new Client({ bootstrap })
const store = postgres(client, new pg.Pool({ connectionString }))
await store.createTables()
await client.queue({ group: topic, topics: [topic], from: "earliest" }).run(
  store.once(async (_job, tx) => {
    await tx.query("UPDATE counter SET jobs = jobs + 1")
    if (freezes === undefined) return
    await new Promise(() => process.stdout.write("frozen\n", () => process.kill(process.pid, "SIGSTOP")))
  }),
  { concurrency: 1 },
)

/** Writes and checks the kinds of data that exist since b8909f4: tables in PostgreSQL, and holds of the HTTP API. */
import { PGlite } from "@electric-sql/pglite"
import type * as ottlaPostgres from "ottla/postgres"
import { eventually } from "../../verify/harness/until.js"
import { importFrom } from "../../verify/promises/releases.js"
import { expectEqual } from "../work.js"
import { type DataKind, numbered, type Stage, succeeded, waitFor, waitMsMax } from "./stage.js"

/** Longer than the whole check. */
const leaseMs = 3_600_000
const patiently = { everyMs: 1_000, withinMs: waitMsMax }

const postgresTables: DataKind = async (old) => {
  const database = await PGlite.create()
  const column = async (text: string): Promise<unknown[]> =>
    (await database.query<unknown[]>(text, [], { rowMode: "array" })).rows.flat()
  /** Stores a row for each of `values`, relays all rows, and handles the topic from its start. */
  async function work(stage: Stage, values: readonly string[]) {
    const { postgres } = await importFrom<typeof ottlaPostgres>(stage.root, "dist/postgres.mjs")
    const store = postgres(stage.client, database)
    const send = (value: string): Promise<unknown> =>
      store.transaction((tx) => store.outbox(tx).send({ topic: "relayed", key: "k", value, headers: { value } }))
    await store.createTables()
    for (const value of values) await send(value)
    const relay = store.relay()
    const relaying = relay.run()
    const isSent = async (): Promise<boolean> => (await column("SELECT id FROM ottla_outbox")).length === 0
    await Promise.race([relaying, waitFor("the relay has sent all rows", isSent)]).finally(() => relay.close())
    succeeded(await stage.admin.alterGroupOffsets("once", [{ topic: "relayed", partition: 0, offset: 0n }]))
    await using consumer = stage.client.consumer({ group: "once", topics: ["relayed"], until: "latest" })
    await consumer.run(store.once(({ value }, tx) => tx.query("INSERT INTO effects (name) VALUES ($1)", [`${value}`])))
    return send
  }
  await database.exec("CREATE TABLE effects (id serial, name text)")
  await old.createTopic("relayed")
  await (await work(old, ["handled"]))("in the outbox")
  return async (now) => {
    try {
      await work(now, ["new"])
      const values = ["handled", "in the outbox", "new"]
      await now.expectValues("relayed", values)
      const headers = (await now.read("relayed")).map(({ headers }) => String(headers[0]?.value))
      expectEqual(headers, values, "headers of the relayed records")
      expectEqual(await column("SELECT name FROM effects ORDER BY id"), values, "effects of the handler")
    } finally {
      await database.close()
    }
  }
}

const httpHolds: DataKind = async (old) => {
  const subscribe = (stage: Stage): Promise<Response> =>
    eventually(
      "a worker subscribes",
      () => stage.post("/consumers/holding/subscribe", { topics: ["held"], lease_ms: leaseMs }),
      patiently,
    )
  /** Returns the offsets of the first poll that reads the group's partitions. */
  const poll = (stage: Stage): Promise<number[]> =>
    eventually(
      "a poll gets records, or names the hold",
      async () => {
        const response = await stage.get("/consumers/holding/poll?max_records=4&timeout_ms=2000")
        const { messages, hint = "" } = (await response.json()) as { messages: { offset: number }[]; hint?: string }
        if (messages.length === 0 && !hint.includes("held-0")) throw new Error(`the poll is empty: ${hint}`)
        return messages.map(({ offset }) => offset)
      },
      patiently,
    )
  await old.createTopic("held")
  await old.send("held", numbered(10))
  // Up to 0.6, the polls of a single worker hold nothing.
  await subscribe(old)
  await subscribe(old)
  expectEqual(await poll(old), [0, 1, 2, 3], "offsets of the first poll")
  return async (now) => {
    await subscribe(now)
    expectEqual(await poll(now), [], "offsets of a poll during the hold")
    await now.post("/consumers/holding/offsets", { offsets: { held: { 0: 4 } } })
    expectEqual(await poll(now), [4, 5, 6, 7], "offsets of a poll after the commit")
  }
}

export const workerData: Readonly<Record<string, DataKind>> = {
  "tables in PostgreSQL": postgresTables,
  "holds of HTTP workers": httpHolds,
}

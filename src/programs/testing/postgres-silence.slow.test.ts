import assert from "node:assert/strict"
import { test } from "node:test"
import { postgres } from "../../client/postgres/index.js"
import { deferred } from "../../core/env/waiting.js"
import { simulate } from "./index.js"

const silence = new Promise<never>(() => {})
const reader = { group: "g", topics: ["a"], from: "earliest" } as const
const options = { retry: { attempts: 1 }, deadLetterTopic: "g.dead-letters" }

for (const kind of ["consumer", "queue"] as const)
  test(`a ${kind} leaves silent connections behind, without an attempt or a second effect`, async () => {
    await simulate({ seed: 1, topics: { a: 1 } }, async ({ broker }) => {
      const client = broker.client()
      const faults = ["statement", "begin", "claim", "handler", "commit"]
      const meets = (fault: string): boolean => faults[0] === fault && faults.shift() !== undefined
      const effects: string[] = []
      // A transaction is the list of its effects. The server has lost each one that it is asked for.
      const store = postgres<string[]>(client, {
        async transaction(work: (tx: string[]) => Promise<void>) {
          if (meets("begin")) await silence
          const tx: string[] = []
          await work(tx)
          effects.push(...tx)
          if (meets("commit")) await silence
        },
        async rows(text, values) {
          if (text.includes("pg_is_in_recovery")) return [{ backend: values[0] }]
          if (meets("statement")) await silence
          const position = { token: "t", incarnation: "1", next_offset: `${effects.length}` }
          if (text.startsWith("SELECT nspname")) return [{ schema: "public", is_migrated: "true" }]
          if (text.startsWith("SELECT topic_id")) {
            const place = `${JSON.parse(values[1]!)[0].topicId} 0`
            return [{ ...position, place, slot: "0", commits: `${effects.length}` }]
          }
          if (!text.startsWith("WITH claim")) return []
          if (meets("claim")) await silence
          const claim = { is_free: "true", backend: "1 1", idle_seconds: "300", commits: `${effects.length + 1}` }
          return [{ ...position, ...claim, added: effects.length === 0 ? values[2] : "{}" }]
        },
      })
      const signals: AbortSignal[] = []
      const woken = deferred()
      const handler = store.once(async ({ value }, tx, { signal }) => {
        signals.push(signal)
        tx.push(`${value}`)
        if (meets("handler")) await woken.promise
      })
      await broker.produce("a", "1")
      void (kind === "queue"
        ? client.queue(reader).run(handler, options)
        : client.consumer(reader).run(handler, options))
      await broker.clock.advance("90s")
      await broker.until.groupLag("g")
      woken.resolve()
      await broker.clock.advance("1s")
      assert.deepEqual([faults, effects, await client.deadLetters({ group: "g" }).count()], [[], ["1"], 0])
      assert.match(signals[0]!.reason.message, /has lost the connection/)
    })
  })

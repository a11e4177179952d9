import assert from "node:assert/strict"
import { dueLeadMax } from "../../broker/share/due-turns.js"
import { sleep, until } from "./fixtures/scenarios.js"
import { story } from "./fixtures/story.js"

const imported = 100

for (const [unique, delay] of [
  [false, 1],
  [false, 0],
  ["first", 1],
] as const)
  story(
    `jobs that return after ${delay} ms starve neither new jobs nor other retries (unique: ${unique})`,
    async (world) => {
      await world.create()
      const keys = [...Array.from({ length: imported }, (_, index) => `import-${index}`), "new", "retried"]
      await using producer = world.client.producer()
      await producer.sendAll(keys.map((key) => ({ topic: "q", key, value: "job" })))
      let deliveries = 0
      const starts: string[] = []
      void world.queue({ unique }).run(
        async ({ key }, { later }) => {
          deliveries++
          await sleep(20)
          const isImport = String(key).startsWith("import")
          if (!isImport) starts.push(String(key))
          if (isImport || (String(key) === "retried" && starts.length < 3)) later(delay)
        },
        { stopTimeout: 0 },
      )
      const deliveriesMax = 5 * imported + dueLeadMax
      await until(() => starts.length === 3 || deliveries > deliveriesMax)
      assert.deepEqual(starts, ["new", "retried", "retried"])
    },
  )

/**
 * Ottla's own client reading every partition from the beginning, in its own process.
 *
 * The consumer belongs to no group. If its offset does not exist, it starts again from the beginning; the checks take
 * this into account. It never moves to any other offset by itself.
 */
import { Client } from "../../../src/client/index.js"
import { say, sayReady } from "../client-lines.js"
import { silenceNoticedMs } from "./ottla-settings.js"

const [name, bootstrap, topic, partitionCount] = process.argv.slice(2) as [string, string, string, string]
const client = new Client({ bootstrap, clientId: name, requestTimeout: silenceNoticedMs, retryBackoff: 50 })
const partitions = Array.from({ length: Number(partitionCount) }, (_, partition) => ({ topic, partition }))
const consumer = client.consumer({ partitions, from: "earliest", maxWait: 100 })
process.once("SIGTERM", async () => {
  await client.close()
  process.exit(0)
})
for (const { partition } of partitions) say("at", partition, 0)
sayReady()
for await (const { partition, offset, value } of consumer) say("read", partition, Number(offset), String(value))

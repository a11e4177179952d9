/** Runs four producers with one client id that send as fast as the broker allows. Arguments: port and milliseconds. */
import { Client } from "../src/client/index.js"
import { host } from "./systems.js"

const [port, durationMs] = process.argv.slice(2).map(Number)
const value = Buffer.alloc(1000, "x")
setTimeout(() => process.exit(0), durationMs)

await Promise.all(
  [0, 1, 2, 3].map(async (partition) => {
    const producer = new Client({ bootstrap: `${host}:${port}`, clientId: "limited" }).producer({
      batchBytes: 128 << 10,
    })
    const records = Array.from({ length: 1000 }, () => ({ topic: "load", partition, value }))
    for (;;) await producer.sendAll(records)
  }),
)

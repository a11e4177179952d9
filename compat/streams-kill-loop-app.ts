/** A process of `streams-kill-loop`: counts words and sends each update. Its argument has the options as JSON. */
import { setTimeout as sleep } from "node:timers/promises"
import { ClientError } from "../src/client/errors.js"
import { Streams, type StreamsConfig } from "../src/streams/index.js"
import { wordCount } from "../src/streams/runtime/fixtures/topologies.js"

const restartPauseMs = 200
const options = JSON.parse(process.argv[2]!) as StreamsConfig
const stop = new AbortController()
process.once("SIGTERM", () => stop.abort())
for (;;) {
  const app = new Streams(wordCount(), { ...options, processingGuarantee: "exactly_once", cacheBytes: 0 })
  try {
    await app.start()
  } catch (error) {
    // An application does not start while the broker is down.
    if (!(error instanceof ClientError && error.retriable)) throw error
    await sleep(restartPauseMs)
    continue
  }
  await app.run(stop)
  break
}

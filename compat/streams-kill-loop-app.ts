/** A process of `streams-kill-loop`: counts words and sends each update. Its argument has the options as JSON. */
import { Streams, type StreamsOptions } from "../src/streams/index.js"
import { wordCount } from "../src/streams/runtime/fixtures/topologies.js"

const options = JSON.parse(process.argv[2]!) as StreamsOptions
const stop = new AbortController()
process.once("SIGTERM", () => stop.abort())
await new Streams(wordCount(), { ...options, processingGuarantee: "exactly_once", cacheBytes: 0 }).run(stop)

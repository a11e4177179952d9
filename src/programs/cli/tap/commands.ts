/** Declares `ottla tap`: its options and help. The work of the command is loaded when it is called. */
import { defineCommand } from "../define-command.js"
import { connection, parsed, text, texts } from "../flags.js"
import type { Io } from "../../command/io.js"
import { parseDuration, wholeNumber } from "../units.js"
import type { TapFlags } from "./tap.js"

export const tapCommand = defineCommand({
  docs: {
    brief: "Show the requests and responses between clients and brokers",
    fullDescription:
      "A proxy in front of any Kafka cluster. Clients connect to --listen; the tap has a port for each other broker, and responses name these ports. Prints a line for each request: time, duration, client, API and result. Nothing but the addresses of brokers is changed. TLS of clients is passed on unread. With --command-config, the tap itself uses TLS to the brokers, and clients connect to it without TLS and log in themselves. Passwords and tokens are never printed.\nExamples:\n  ottla tap -b kafka:9092 --listen 127.0.0.1:19092\n  ottla tap --errors                                  (only errors)\n  ottla tap --api Produce --topic orders --records\n  ottla tap --slower-than 100ms -o json | jq .api",
  },
  parameters: {
    flags: {
      ...connection,
      listen: {
        kind: "parsed",
        parse: String,
        brief: "Address for clients; the other brokers get the next free ports",
        default: "127.0.0.1:19092",
        placeholder: "host:port",
      },
      insecure: { kind: "boolean", brief: "Allow an address that other machines can reach", default: false },
      api: texts("name", "Print only this API, such as Fetch; may be given several times"),
      topic: texts("topic", "Print only requests that concern this topic; may be given several times"),
      client: text("id", "Print only the client with this id"),
      errors: { kind: "boolean", brief: "Print only requests that failed", default: false },
      slowerThan: parsed(
        parseDuration,
        "100ms",
        "Print only requests that took longer, not counting the time that a fetch waits for records",
      ),
      messages: { kind: "boolean", brief: "Print each request and response completely", default: false },
      records: { kind: "boolean", brief: "Print the records, with the beginning of key and value", default: false },
      count: parsed(wholeNumber("--count", 1, Number.MAX_SAFE_INTEGER), "count", "Stop after this number of requests"),
      output: {
        kind: "enum",
        values: ["table", "json"],
        brief: "Output format; json prints one object on each line",
        default: "table",
      },
    },
    aliases: { b: "bootstrapServer", l: "listen", t: "topic", n: "count", o: "output" },
  },
  loader: async () => {
    const { tap } = await import("./tap.js")
    return (io: Io, flags: TapFlags) => tap(io, flags)
  },
})

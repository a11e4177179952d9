/**
 * The application of `churn`. Its argument is a `Site` as JSON. It runs one round for each line of its input, and then
 * prints `round` and a `Progress` as JSON. So it is between two rounds whenever it is measured.
 */
import { Socket } from "node:net"
import { createInterface } from "node:readline"
import { Load } from "./load.js"

export interface Progress {
  readonly counts: Readonly<Record<string, number>>
  /** Those of its stream application, in the format of Prometheus. A client keeps no series itself. */
  readonly metrics: string
}

const load = new Load(JSON.parse(process.argv[2]!))
Socket.prototype.connect = new Proxy(Socket.prototype.connect, {
  apply(connect, socket, args) {
    load.count("connections")
    return Reflect.apply(connect, socket, args)
  },
})
await load.start()
for await (const round of createInterface({ input: process.stdin })) {
  await load.round(Number(round))
  const progress: Progress = { counts: load.counts, metrics: load.streams.metricsText() }
  process.stdout.write(`round ${JSON.stringify(progress)}\n`)
}
process.exit(0)

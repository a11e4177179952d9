/**
 * Lists which folders of `src/` may import which.
 *
 * A folder may import itself and the folders in the rows below its own. Folders of one row do not import each other.
 * `layers.test.ts` checks this. It also checks that only `env/node/`, `cli/`, `http/sockets/`, the console's web app
 * and a few listed files use the real clock, timers, random numbers, files and sockets.
 */
export const layers: readonly (readonly string[])[] = [
  ["cli", "testing"],
  ["gateway", "node"],
  ["console"],
  ["mirror", "query"],
  ["backup", "registry", "streams"],
  ["http", "broker", "kafkajs"],
  ["coordinator", "client", "controller"],
  ["replication"],
  ["metadata"],
  ["rsm", "raft"],
  ["storage"],
  ["net", "assignment"],
  ["config", "observe"],
  ["security", "sim", "schema"],
  ["protocol"],
  ["env"],
  ["base"],
]

/** The folders of a broker and those of its clients do not import each other, whatever their rows. */
export const sides: Readonly<Record<"broker" | "client", readonly string[]>> = {
  broker: ["backup", "broker", "coordinator", "controller", "replication", "metadata", "rsm", "raft", "storage"],
  client: ["client", "kafkajs", "query", "streams"],
}

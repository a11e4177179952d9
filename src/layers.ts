/**
 * Lists the areas of `src/`, which of them may import which, and the rows of folders inside each.
 *
 * A folder may import itself, the folders in the rows below its own, and the areas that its area uses. Folders of one
 * row do not import each other. `layers.test.ts` checks this. It also checks that only `env/node/`, `cli/`, `server/`,
 * `command/`, `http/sockets/`, the console's web app and a few listed files use the real clock, timers, random numbers,
 * files and sockets.
 */
export interface Area {
  readonly uses: readonly string[]
  /** Folders and files, the highest row first. "." stands for all those of the area that no row names. */
  readonly rows: readonly (readonly string[])[]
}

export const areas: Readonly<Record<string, Area>> = {
  programs: {
    uses: ["services", "streams", "client", "broker", "core"],
    rows: [["cli", "testing"], ["server"], ["command", "node"]],
  },
  services: {
    uses: ["streams", "client", "core"],
    rows: [["gateway"], ["console"], ["mirror", "query"], ["registry"]],
  },
  streams: { uses: ["client", "core"], rows: [["."]] },
  client: {
    uses: ["core"],
    rows: [
      ["kafkajs", "postgres"],
      // `core.ts` creates the parts in `follow/`, `queue/` and `schedule/`, which get their clients from it.
      ["."],
      ["schema"],
      ["typed", "transactions"],
      ["consumer"],
      ["producer", "admin", "handlers"],
      ["cluster", "progress"],
      ["connections", "positions"],
      ["tracing"],
      ["abort.ts", "producer-record.ts", "schema-errors.ts", "status.ts"],
      ["options"],
      ["errors.ts", "background.ts", "thrown-text.ts"],
      ["record.ts"],
    ],
  },
  broker: {
    uses: ["core"],
    rows: [
      ["backup"],
      // `requests/`, `share/` and `queues/` use each other.
      ["."],
      ["coordinator", "controller"],
      ["replication"],
      ["metadata"],
      ["rsm", "raft"],
      ["storage"],
    ],
  },
  core: {
    uses: [],
    rows: [
      ["http"],
      ["net", "assignment"],
      ["config", "observe"],
      ["security", "sim", "schema"],
      ["protocol"],
      ["env"],
      ["base"],
    ],
  },
}

/** Imports against this order. Each pattern matches the start of a path below `src/`. */
export const importExceptions: readonly { readonly from: RegExp; readonly to: RegExp; readonly reason: string }[] = [
  { from: /^services\/mirror\/exact\//, to: /^broker\//, reason: "the link of an exact mirror runs in a broker" },
  {
    from: /^client\/options\/renewable\.ts/,
    to: /^client\/schema\/registry-client\.ts/,
    reason: "the type `Renewable` must leave a RegistryClient among the options unchanged",
  },
]

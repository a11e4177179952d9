/** Declares `ottla query`. */
import { defineCommand } from "../define-command.js"
import { connection, listingAliases, output, registry, text, toggle } from "../flags.js"
import type { Io } from "../../command/io.js"
import type { QueryFlags } from "./query.js"

export const queryCommand = defineCommand({
  docs: {
    brief: "Run SQL on topics, in the syntax of ksqlDB",
    fullDescription:
      'A SELECT answers from the present records and ends. With EMIT CHANGES it continues with new records. CREATE STREAM | TABLE ... AS SELECT writes its result to a topic until it is stopped, or with --server until TERMINATE. Without statements, it opens a prompt.\nExamples:\n  ottla query "SELECT * FROM visits WHERE page LIKE \'/shop%\' LIMIT 10"\n  ottla query "SELECT page, COUNT(*) FROM visits WINDOW TUMBLING (1 MINUTE) GROUP BY page EMIT CHANGES"\n  ottla query --file reports.sql',
  },
  parameters: {
    flags: {
      ...connection,
      file: text("file", "Statements that run before those of the argument; - is standard input"),
      from: text("position", "Where a SELECT starts: earliest (default), latest, -5, @10m, as for ottla consume -o"),
      output: { ...output, values: ["table", "json", "jsonl"] },
      schema: toggle("Read and write keys and values in the formats of the schema registry"),
      registry,
      server: text("url", "HTTP address of a query service, which runs the statements and keeps queries running"),
    },
    aliases: { ...listingAliases, f: "file" },
    positional: {
      kind: "tuple",
      parameters: [{ parse: String, brief: "Statements, separated by ;", placeholder: "sql", optional: true }],
    },
  },
  loader: async () => {
    const { query } = await import("./query.js")
    return (io: Io, flags: QueryFlags, sql?: string) => query(io, flags, sql)
  },
})

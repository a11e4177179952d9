/** Checks the calls of the SQL page, and passes them to the user's executor. */
import * as v from "valibot"
import type { Handlers } from "../handler.js"
import type { SqlCalls } from "../shared/sql.js"

const byId = v.strictObject({ id: v.string() })

export const sqlHandlers: Handlers<SqlCalls> = {
  "sql.start": {
    kind: "read",
    input: v.strictObject({ sql: v.string(), settings: v.record(v.string(), v.string()) }),
    run: ({ sql }, input) => sql.start(input),
  },
  "sql.next": { kind: "read", input: byId, run: ({ sql }, input) => sql.next(input) },
  "sql.stop": { kind: "read", input: byId, run: ({ sql }, input) => sql.stop(input) },
  "sql.queries": { kind: "read", input: v.strictObject({}), run: ({ sql }, input) => sql.queries(input) },
  "sql.terminate": { kind: "change", input: byId, run: ({ sql }, input) => sql.terminate(input) },
}

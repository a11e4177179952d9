/** Declares the calls of the SQL page. */
import type { Call, Nothing } from "./calls.js"

export type SqlSettings = Readonly<Record<string, string>>

export interface ResultRow {
  /** The same for all changes of one row of a table. */
  readonly id: string | null
  readonly isDeleted: boolean
  /** Texts, so that numbers keep all their digits. */
  readonly cells: readonly (readonly [name: string, text: string | null])[]
}

export type SqlEvent =
  | { readonly type: "columns"; readonly columns: readonly { readonly name: string; readonly type: string }[] }
  | { readonly type: "rows"; readonly rows: readonly ResultRow[] }
  | { readonly type: "end" | "done" }
  | { readonly type: "note"; readonly message: string }
  | { readonly type: "settings"; readonly settings: SqlSettings }
  | {
      readonly type: "error"
      readonly message: string
      readonly line?: number | undefined
      readonly column?: number | undefined
    }

export interface ListedQuery {
  readonly id: string
  readonly state: "STARTING" | "RUNNING" | "ERROR"
  readonly topic: string
  readonly group: string
  readonly text: string
  readonly error: string | null
}

export interface SqlCalls {
  "sql.start": Call<{ readonly sql: string; readonly settings: SqlSettings }, { readonly id: string }>
  /** It waits a short time for events. The last one is `done` or `error`. */
  "sql.next": Call<{ readonly id: string }, readonly SqlEvent[]>
  "sql.stop": Call<{ readonly id: string }, null>
  /** Null: there is no query service. */
  "sql.queries": Call<Nothing, { readonly queries: readonly ListedQuery[] | null }>
  "sql.terminate": Call<{ readonly id: string }, null>
}

/** The SQL of one user. A read-only console starts only statements that read. */
export type UserSql = {
  readonly [Name in keyof SqlCalls as Name extends `sql.${infer Short}` ? Short : never]: (
    input: SqlCalls[Name]["input"],
  ) => Promise<SqlCalls[Name]["output"]>
}

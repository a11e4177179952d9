/** Declares what the executor of SQL needs from its caller and from a query service, and what it reports. */
import type { Admin } from "../../client/admin/admin.js"
import type { ConsumerRecord } from "../../client/record.js"
import type { ClientCore } from "../../client/core.js"
import type { Env } from "../../core/env/env.js"
import type { Definition, TopicSchemas } from "../../streams/sql/definitions.js"
import type { SqlRow } from "../../streams/sql/queries.js"

/** The caller's own access to the brokers. */
export interface QuerySession {
  readonly env: Env
  readonly client: ClientCore
  readonly admin: Admin
  /** Gives the caller a line of text. */
  say(line: string): void
}

/** A topic as the brokers describe it to one user. */
export interface SeenTopic {
  readonly name: string
  readonly topicId: string
  readonly partitions: number
  readonly replicationFactor: number
  /** By partition. */
  readonly leaderIds: readonly number[]
  readonly errorCode: number
  may(operation: "read" | "write" | "describe"): boolean
}

/** What SET has changed, by the names of ksqlDB. */
export type QuerySettings = Readonly<Record<string, string>>

/** A CREATE ... AS SELECT or an INSERT INTO ... SELECT, before its topic exists. */
export interface PlannedQuery {
  /** The stream or table that it writes. */
  readonly name: string
  readonly topic: string
  readonly sourceTopics: readonly string[]
  /** The subjects under which it registers the schemas of its result. */
  readonly subjects: readonly string[]
}

/** All that `topologyOf` needs to build the same query again. It is JSON. */
export interface FrozenQuery extends PlannedQuery {
  /** For SHOW QUERIES and TERMINATE, such as CTAS_COUNTS_1A2B3C4D. CREATE OR REPLACE keeps it. */
  readonly id: string
  readonly applicationId: string
  readonly topicId: string
  /** In the order of `sourceTopics`. */
  readonly sourceTopicIds: readonly string[]
  /** One statement, as it was written. */
  readonly text: string
  /** As in a definition, which an INSERT does not have. Default: 2. */
  readonly version?: Definition["version"]
  /** As in a definition. */
  readonly beforeFirstRow?: Definition["beforeFirstRow"]
  /** Of the stream or table that it writes. */
  readonly result: Definition
  /** Of its declared sources. */
  readonly definitions: readonly Definition[]
  /** By topic. Undefined: it was compiled without a schema registry. */
  readonly schemas: readonly (readonly [string, TopicSchemas])[] | undefined
  /** Where it starts in a partition for which its application has no offset. */
  readonly from: "earliest" | "latest"
  /** The choice of its author for a record that it cannot process. */
  readonly onError?: "stop" | "skip" | undefined
}

export interface QueryStatus {
  readonly query: FrozenQuery
  readonly state: "STARTING" | "RUNNING" | "ERROR"
  /** Undefined: the cluster has no security. */
  readonly author?: string | undefined
  readonly error?: string | undefined
}

/** What the executor gives to the read of a table. */
export interface TableReading {
  readonly signal: AbortSignal
  /** `QuerySession.say`. It gets a note if the rows may be old. */
  say(line: string): void
  /** Waits with the caller's rights for the transactions that are open in the table's topic. Errors: ClientError. */
  passTransactions(): Promise<void>
}

/** A query service as one caller sees it: each method checks the rights of that caller. Errors: ClientError. */
export interface RunningQueries {
  /** Rejects if `start` would be refused for rights or limits. Nothing is created before it. */
  check(query: PlannedQuery): Promise<void>
  /** Resolves when the query is stored. It replaces a query with the same id. */
  start(query: FrozenQuery): Promise<void>
  terminate(id: string): Promise<void>
  list(): Promise<readonly QueryStatus[]>
  /**
   * Returns the present rows of a table, as the records of its topic. `keys` are the bytes of keys without their
   * windows, and undefined asks for all rows. The executor applies WHERE, so further rows do no harm.
   * Undefined: no store has this table, and the executor reads its topic.
   */
  read(
    table: Definition,
    keys: readonly Buffer[] | undefined,
    reading: TableReading,
    /** The table's topic, if the brokers have described it to the caller for this statement. */
    seen?: SeenTopic,
  ): Promise<AsyncIterable<readonly ConsumerRecord[]> | undefined>
}

export interface ShownColumn {
  readonly name: string
  readonly type: string
}

/** A result is `columns`, any number of `rows`, and `end`. The last event of a text is `done` or `error`. */
export type QueryEvent =
  | { readonly type: "columns"; readonly columns: readonly ShownColumn[] }
  | { readonly type: "rows"; readonly rows: readonly SqlRow[] }
  | { readonly type: "end" }
  | { readonly type: "note"; readonly message: string }
  | { readonly type: "settings"; readonly settings: QuerySettings }
  | { readonly type: "done"; readonly skipped: number }
  | {
      readonly type: "error"
      readonly code: string
      readonly message: string
      readonly line?: number | undefined
      readonly column?: number | undefined
    }

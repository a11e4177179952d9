/** Declares what Ottla needs of a driver. */

/** Parameters and result columns are always text, because drivers convert other types in different ways. */
export type SqlValue = string | null

/** `Tx` is the driver's own type of a transaction. */
export interface Database<Tx> {
  /** Commits when `work` resolves, and rolls back when it rejects. */
  transaction(work: (tx: Tx) => Promise<void>): PromiseLike<unknown>
  /** Runs one statement with the parameters `$1`, `$2` and so on. Without `tx`, it is committed by itself. */
  rows(text: string, values: SqlValue[], tx?: Tx): PromiseLike<readonly unknown[]>
  /** Creates another pool with the same options. A store needs it if lost connections fill its pool. */
  newPool?(): NewPool<Tx>
}

export interface NewPool<Tx> extends Database<Tx> {
  /** Closes its connections. */
  end(): PromiseLike<unknown>
}

export interface Queryable {
  query(text: string, values?: SqlValue[]): Promise<{ readonly rows: readonly unknown[] }>
}

export interface PgClient extends Queryable {
  release(destroy?: boolean): void
  on(event: "error", listener: (error: Error) => void): unknown
  off(event: "error", listener: (error: Error) => void): unknown
}

export interface PgPool<Tx extends PgClient> extends Queryable {
  readonly totalCount: number
  connect(): Promise<Tx>
  /** The compiler infers `Tx` only if both forms are listed. */
  connect(callback: never): void
  on(event: "connect", listener: (client: PgClient) => void): unknown
  on(event: "error", listener: (error: Error) => void): unknown
}

export interface PGliteDatabase<Tx extends Queryable> extends Queryable {
  transaction(work: (tx: Tx) => Promise<void>): Promise<unknown>
}

export type AnyDatabase = Database<unknown> | PgPool<PgClient> | PGliteDatabase<Queryable>

export const rowsOf = async <Row>(
  database: Database<unknown>,
  text: string,
  values: SqlValue[] = [],
  tx?: unknown,
): Promise<readonly Row[]> => (await database.rows(text, values, tx)) as readonly Row[]

/** Rejects if the program has caught the error of a statement. COMMIT would then roll back without an error. */
export const confirmOpen = (database: Database<unknown>, tx: unknown): Promise<unknown> =>
  rowsOf(database, "SELECT 1", [], tx)

/**
 * Remembers the rows of the last result of a join whose two sides come from one table.
 *
 * One update of that table changes both sides, so a lookup can return a row whose update has not reached the join yet.
 * The old result is therefore made of the rows that the sides had before.
 */
import { isDeepStrictEqual } from "node:util"
import { StreamsError } from "../errors.js"
import type { UpdateWatcher } from "../stores/logged-store.js"
import type { Lookup } from "./stream-table-join.js"

/** Null stands for a missing row. */
export type Rows = readonly [left: unknown, right: unknown]

export class SelfJoinRows implements UpdateWatcher {
  /** The updates in work, each caused by the one before. The first one of a key has its rows. */
  readonly #updates: { readonly key: unknown; rows: Rows | undefined }[] = []

  constructor(
    private readonly left: Lookup,
    private readonly right: Lookup,
  ) {}

  begin(key: unknown, isFirst: boolean): void {
    this.#updates.push({ key, rows: isFirst ? [null, null] : this.#rowsOf(key) })
  }

  end(): void {
    this.#updates.pop()
  }

  #rowsOf(key: unknown): Rows | undefined {
    try {
      return [this.left(key)?.value ?? null, this.right(key)?.value ?? null]
    } catch (error) {
      if (error instanceof StreamsError) throw error
      // A function that fails for the old row must not keep the table from replacing that row.
      return undefined
    }
  }

  /** Returns the previous rows. Undefined: no common table is sending an update of this key. */
  replace(key: unknown, rows: Rows): Rows | undefined {
    const update = this.#updates.find((each) => isDeepStrictEqual(each.key, key))
    const previous = update?.rows
    if (update !== undefined) update.rows = rows
    return previous
  }
}
